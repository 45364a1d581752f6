using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Operations.Topics;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-delete-records</c>: deletes the records before given offsets. Stateless.</summary>
internal static class DeleteRecordsTool
{
    public static KafkaTool Create() =>
        new("kafka-delete-records", "bootstrap-server= command-config= offset-json-file=", new Dictionary<string, string>(), RunAsync);

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken token)
    {
        var entries = await JsonEntry.ReadPartitionsAsync(arguments.GetRequired("offset-json-file"), token).ConfigureAwait(false);
        var plan = RecordDeletionPlan.FromOffsets(entries.ToDictionary(each => each.Partition, each => each.Entry.GetNumber("offset")));
        PlanOutput.Warn(plan.Warnings);
        var admin = arguments.CreateAdmin();
        await using var _ = admin.ConfigureAwait(false);
        output.WriteLine("Executing records delete operation");
        var starts = await plan.TryExecuteAsync(admin, token).ConfigureAwait(false);
        output.WriteLine("Records delete operation completed:");
        foreach (var (partition, start) in starts.OrderBy(each => each.Key))
        {
            output.WriteLine(
                start.Failure is { } failure
                    ? $"partition: {partition}\terror: {JavaStyleError.From(failure)}"
                    : $"partition: {partition}\tlow_watermark: {start.Value}"
            );
        }

        return 0;
    }
}
