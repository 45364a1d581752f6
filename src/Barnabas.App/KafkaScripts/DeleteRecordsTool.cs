using Barnabas.App.Records;
using Barnabas.Client;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-delete-records</c>: deletes the records before given offsets. Stateless.</summary>
internal static class DeleteRecordsTool
{
    public static KafkaTool Create() =>
        new("kafka-delete-records", "bootstrap-server= command-config= offset-json-file=", new Dictionary<string, string>(), RunAsync);

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken token)
    {
        var offsets = (await JsonEntry.ReadPartitionsAsync(arguments.GetRequired("offset-json-file"), token).ConfigureAwait(false))
            .Select(each => (each.Partition, Offset: each.Entry.GetNumber("offset"))).OrderBy(each => each.Partition).ToList();
        var admin = arguments.CreateAdmin();
        await using var _ = admin.ConfigureAwait(false);
        output.WriteLine("Executing records delete operation");
        var results = await Task.WhenAll(offsets.Select(each => DeleteAsync(admin, each.Partition, each.Offset, token)))
            .ConfigureAwait(false);
        output.WriteLine("Records delete operation completed:");
        Array.ForEach(results, output.WriteLine);
        return 0;
    }

    private static async Task<string> DeleteAsync(Admin admin, TopicPartition partition, long offset, CancellationToken token)
    {
        try
        {
            var starts = await admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [partition] = offset }, token)
                .ConfigureAwait(false);
            return $"partition: {partition}\tlow_watermark: {starts[partition]}";
        }
        catch (AdminException exception)
        {
            return $"partition: {partition}\terror: {JavaStyleError.From(exception)}";
        }
    }
}
