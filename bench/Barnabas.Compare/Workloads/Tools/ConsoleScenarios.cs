using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Compare.Workloads.Tools;

/// <summary>Measures the web console. Stateless.</summary>
internal static class ConsoleScenarios
{
    private const int Topics = 5000,
        Groups = 10_000,
        SearchedRecords = 500_000,
        Repetitions = 5,
        SamplingSeconds = 11,
        ReloadSeconds = 2;

    private static readonly string[] MainPages = ["", "topics", "topics?sort=-size", "groups", "groups?sort=-lag"];
    private static readonly string[] OtherPages = ["topic-groups?topic=topic-0", "cluster", "schedules", "clients"];
    private static readonly string[] SignsOfFailure = ["Waiting for the cluster", "has not returned", "class=\"state danger\""];

    public static (Metric, double)[] MeasureLists(Contender contender)
    {
        var (port, topics) = (StartConsole(contender), new TopicSet("topic-", contender.Scaled(Topics), PartitionsPerTopic: 1));
        topics.Create(contender.Port);
        using var client = new LoadClient(contender.Port);
        client.WaitForCoordinator(0, "group-0");
        for (var group = 0; group < contender.Scaled(Groups); group++)
        {
            var request = new OffsetCommitRequest
            {
                GroupId = $"group-{group}",
                Topics = [new() { Name = topics.GetName(group % topics.Topics), Partitions = [new()] }],
            };
            Wait.Until("the offset is committed", () =>
                client.Call<OffsetCommitResponse>(request, 9).Topics[0].Partitions[0].ErrorCode == ErrorCode.None
            );
        }

        Http.Send(port, "");
        Wait.For(SamplingSeconds);
        double GetSlowestMs(string[] pages) => 1000 * pages.Max(page => GetMedianSeconds(port, page));
        return [(Metric.MainPage, GetSlowestMs(MainPages)), (Metric.OtherPage, GetSlowestMs(OtherPages))];
    }

    public static (Metric, double)[] MeasureSearch(Contender contender)
    {
        var (port, note, bytes) = (StartConsole(contender), new string('x', 950), 0L);
        contender.RunCommand("topic create orders --partitions 6");
        foreach (var ids in Enumerable.Range(0, contender.Scaled(SearchedRecords)).Chunk(100_000))
        {
            var lines = string.Concat(
                ids.Select(id => $$"""{"id":{{id}},"status":"paid","note":"{{note}}","amount":{{id % 500}}}""" + "\n")
            );
            contender.RunCommand("produce orders", lines);
            bytes += lines.Length;
        }

        double Search(string filter) =>
            bytes / 1e6 / GetMedianSeconds(port, $"search?topic=orders&from=newest&filter={Uri.EscapeDataString(filter)}");
        return [(Metric.TextSearch, Search("needle")), (Metric.FieldSearch, Search("value.amount > 500"))];
    }

    public static (Metric, double)[] MeasureProduce(Contender contender)
    {
        var (port, topic) = (StartConsole(contender), new TopicSet("orders", Topics: 1, PartitionsPerTopic: 1));
        topic.Create(contender.Port);
        double Probe(Action action) =>
            ProduceProbe.MeasureP99(contender.Port, topic, requestsPerSecond: 1000, recordsPerRequest: 1, action);
        void Visit()
        {
            for (var seconds = contender.Seconds; seconds > 0; seconds -= ReloadSeconds)
            {
                Load(port, "");
                Wait.For(Math.Min(seconds, ReloadSeconds));
            }
        }

        _ = Probe(() => Http.Send(port, ""));
        return [(Metric.P99Before, Probe(() => Wait.For(contender.Seconds))), (Metric.P99Meanwhile, Probe(Visit))];
    }

    private static int StartConsole(Contender contender)
    {
        var port = FreePorts.Take();
        contender.Broker.Restart($"barnabas.console.listen={port}");
        return port;
    }

    private static double GetMedianSeconds(int port, string page) =>
        new Samples(Enumerable.Range(0, Repetitions).Select(_ => Wait.Time(() => Load(port, page)))).Median;

    private static void Load(int port, string page)
    {
        if (SignsOfFailure.FirstOrDefault(Http.Send(port, page).Contains) is { } sign)
        {
            throw new InvalidOperationException($"the page /{page} is incomplete: it contains '{sign}'");
        }
    }
}
