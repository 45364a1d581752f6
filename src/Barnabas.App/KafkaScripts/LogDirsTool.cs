using System.Text.Json;
using Barnabas.App.Commands.Cluster;
using Barnabas.App.Records;
using Barnabas.Client.Administering;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-log-dirs</c>: lists the replicas in each log directory. Stateless.</summary>
internal static class LogDirsTool
{
    public static KafkaTool Create() =>
        new(
            "kafka-log-dirs",
            "bootstrap-server= command-config= describe topic-list= broker-list=",
            new Dictionary<string, string>(),
            RunAsync
        );

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken token)
    {
        arguments.Require("describe");
        string[] GetList(string name) =>
            (arguments.GetValue(name) ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var topics = GetList("topic-list").ToHashSet();
        var requested = GetList("broker-list").Select(NodeIds.Parse).Distinct().Order().ToList();
        var admin = arguments.CreateAdmin();
        await using var _ = admin.ConfigureAwait(false);
        var live = await admin.Calls.GetBrokerIdsAsync(admin.Calls.Begin(token)).ConfigureAwait(false);
        var brokers =
            requested.Except(live).ToList() is [_, ..] unknown
                ? throw new ArgumentException(
                    $"--broker-list names unavailable brokers: {string.Join(',', unknown)}. Choose from {string.Join(',', live)}"
                )
            : requested.Count > 0 ? requested
            : live;
        output.WriteLine("Querying brokers for log directories information");
        var dirs = await admin.Replicas.ListLogDirsAsync(brokers, null, token).ConfigureAwait(false);
        output.WriteLine($"Received log directory information from brokers {string.Join(',', brokers)}");
        output.WriteLine(
            JsonEntry.Format(json =>
            {
                json.WriteStartArray("brokers");
                foreach (var broker in dirs.GroupBy(dir => dir.Broker))
                {
                    json.WriteStartObject();
                    json.WriteNumber("broker", broker.Key);
                    json.WriteStartArray("logDirs");
                    broker.ToList().ForEach(dir => WriteDirectory(json, dir, topics));
                    json.WriteEndArray();
                    json.WriteEndObject();
                }

                json.WriteEndArray();
                json.WriteNumber("version", 1);
            })
        );
        return 0;
    }

    private static void WriteDirectory(Utf8JsonWriter json, LogDirInfo dir, HashSet<string> topics)
    {
        json.WriteStartObject();
        json.WriteStartArray("partitions");
        foreach (var replica in dir.Replicas.Where(replica => topics.Count == 0 || topics.Contains(replica.Partition.Topic)))
        {
            json.WriteStartObject();
            json.WriteString("partition", $"{replica.Partition}");
            json.WriteNumber("size", replica.SizeBytes);
            json.WriteNumber("offsetLag", replica.Lag);
            json.WriteBoolean("isFuture", replica.IsFuture);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteString("error", dir.IsFailed ? "org.apache.kafka.common.errors.KafkaStorageException" : null);
        json.WriteString("logDir", dir.Path);
        json.WriteEndObject();
    }
}
