using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Base;
using Barnabas.Client;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-leader-election</c>: runs preferred and unclean leader elections. Stateless.</summary>
internal static class LeaderElectionTool
{
    public static KafkaTool Create() =>
        new(
            "kafka-leader-election",
            "bootstrap-server= command-config= admin.config= election-type= topic= partition= path-to-json-file= all-topic-partitions",
            new Dictionary<string, string>(),
            RunAsync
        );

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken token)
    {
        var type = arguments.GetRequired("election-type").ToUpperInvariant();
        if (type is not ("PREFERRED" or "UNCLEAN"))
        {
            throw new ArgumentException($"--election-type {arguments.GetValue("election-type")}: expected preferred or unclean");
        }

        var scope = arguments.GetAction("topic", "path-to-json-file", "all-topic-partitions");
        arguments.AllowOnly(scope, $"election-type admin.config {(scope == "topic" ? "partition" : "")}");
        int GetPartition() => arguments.GetNumber("partition") ?? throw new ArgumentException("--topic needs --partition");
        List<TopicPartition>? partitions = scope switch
        {
            "topic" => [new(arguments.GetRequired("topic"), GetPartition())],
            "path-to-json-file" => (
                await JsonEntry.ReadPartitionsAsync(arguments.GetRequired(scope), token).ConfigureAwait(false)
            ).ConvertAll(each => each.Partition),
            _ => null,
        };
        var admin = arguments.CreateAdmin();
        await using var _ = admin.ConfigureAwait(false);
        var results = (await admin.Replicas.TryElectAsync(type == "UNCLEAN", partitions, token).ConfigureAwait(false))
            .OrderBy(result => result.Partition)
            .ToList();
        void PrintPartitions(ErrorCode error, string text)
        {
            if (results.Where(result => result.Error == error).Select(result => result.Partition).ToList() is [_, ..] found)
            {
                output.WriteLine($"{text} for partitions {string.Join(", ", found)}");
            }
        }

        PrintPartitions(ErrorCode.None, $"Successfully completed leader election ({type})");
        PrintPartitions(ErrorCode.ElectionNotNeeded, "Valid replica already elected");
        var failures = results.FindAll(result => result.Error is not (ErrorCode.None or ErrorCode.ElectionNotNeeded));
        failures.ForEach(each =>
            output.WriteLine(
                $"Error completing leader election ({type}) for partition: {each.Partition}: "
                    + new JavaStyleError(each.Error, each.Message)
            )
        );
        return failures.Count == 0 ? 0 : ErrorOutput.Report($"{failures.Count} replica(s) could not be elected");
    }
}
