using Barnabas.App.Records;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-delete-records</c>: deletes the records before given offsets. Stateless.</summary>
internal static class DeleteRecordsTool
{
    public static KafkaTool Create() =>
        new("kafka-delete-records", "bootstrap-server= command-config= offset-json-file=", new Dictionary<string, string>(), RunAsync);

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken token)
    {
        var offsets = (await JsonEntry.ReadPartitionsAsync(arguments.GetRequired("offset-json-file"), token).ConfigureAwait(false))
            .Select(each => (each.Partition, Offset: each.Entry.GetNumber("offset")))
            .OrderBy(each => each.Partition)
            .ToList();
        var admin = arguments.CreateAdmin();
        await using var _ = admin.ConfigureAwait(false);
        output.WriteLine("Executing records delete operation");
        var deadline = admin.Calls.Begin(token);
        var leaders = await admin.Calls.TryFindLeadersAsync([.. offsets.Select(each => each.Partition)], deadline).ConfigureAwait(false);
        var starts = await admin
            .Topics.TryDeleteRecordsAsync(offsets.Where(each => leaders[each.Partition].Failure is null).ToDictionary(), deadline)
            .ConfigureAwait(false);
        output.WriteLine("Records delete operation completed:");
        foreach (var (partition, _) in offsets)
        {
            output.WriteLine(
                (leaders[partition].Failure ?? starts[partition].Failure) is { } failure
                    ? $"partition: {partition}\terror: {JavaStyleError.From(failure)}"
                    : $"partition: {partition}\tlow_watermark: {starts[partition].Value}"
            );
        }

        return 0;
    }
}
