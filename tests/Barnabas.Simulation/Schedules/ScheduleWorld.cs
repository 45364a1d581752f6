using System.Globalization;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Protocol.Schedules;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Schedules;

/// <summary>
/// Simulates a schedule topic, its target and its check topic on a whole cluster. Adds clock faults and configuration changes to the
/// cluster's faults. The seed alone determines the run. Owned by the single thread that runs it.
/// </summary>
internal sealed class ScheduleWorld
{
    public const string Schedule = "later",
        Target = "orders",
        Checks = "checks";

    /// <summary>The settings that stay the same throughout a run.</summary>
    public static readonly ScheduleSettings Settings = new(Target)
    {
        CheckTopic = Checks,
        CheckAfterMs = 500,
        CheckIntervalMs = 400,
        CheckAttempts = 3,
    };

    private const int Rounds = 3,
        EntryBytes = 96;
    private readonly ScheduleProducer[] _producers;
    private readonly ClusterReassigner _reassigner;

    /// <summary>Creates a cluster that has not started yet.</summary>
    public ScheduleWorld(ulong seed, ScheduleBug bug = ScheduleBug.None)
    {
        var kind = (seed % 4) switch
        {
            1 => ClusterKind.DedicatedControllers,
            3 => ClusterKind.DynamicQuorum,
            _ => ClusterKind.Combined,
        };
        Cluster = new WholeClusterWorld(
            seed,
            cutsPowerOfAll: false,
            kind,
            settings: new Dictionary<string, string>
            {
                ["barnabas.schedule.trim.delay.ms"] = "0",
                ["barnabas.schedule.memory.bytes"] = $"{EntryBytes * (seed % 3) switch { 0 => 48, 1 => 96, _ => 100_000 }}",
                ["log.retention.check.interval.ms"] = "200",
            }
        )
        {
            Topics = [Schedule, Target, Checks],
        };
        Workload = new ScheduleWorkload(Cluster.Clock, Random.Split());
        Checker = new ScheduleChecker(this);
        Cluster.Checker.ReplicaChanged += new ScheduleBugPlanter(bug).Plant;
        _producers = [.. ((string?[])[null, null, "id0", "id1"]).Select(id => new ScheduleProducer(this, id, Random.Split()))];
        _reassigner = new ClusterReassigner(Cluster, Cluster.Connections, Random.Split());
    }

    public WholeClusterWorld Cluster { get; }

    public ScheduleWorkload Workload { get; }

    public ScheduleChecker Checker { get; }

    /// <summary>The schedule topic's ID, set when the topic is created.</summary>
    public Uuid ScheduleId { get; private set; }

    private Randomness Random => Cluster.Random;

    /// <summary>Runs the producers while rounds of faults are injected and healed, and then drains the schedule topic.</summary>
    public void Run()
    {
        Cluster.Bootstrap();
        CreateTopics();
        Array.ForEach(_producers, producer => producer.Start());
        _reassigner.Start();
        Cluster.RunUnderLoad(500);
        for (var round = 0; round < Rounds; round++)
        {
            Cluster.FaultedTopic = Random.Next(10) switch
            {
                < 6 => Schedule,
                < 9 => Target,
                _ => Checks,
            };
            Workload.AreCheckersDown = Random.Chance(0.4);
            for (var changes = Random.Next(5); changes > 0; changes--)
            {
                Cluster.Events.After(Random.Next(2_000_000), Disturb);
            }

            Cluster.RunRound(faults => faults.InjectFaults(), AwaitProgress);
            if (Random.Chance(0.5))
            {
                SetClocks(Cluster.Clock.WallMs);
            }

            Array.ForEach(Checker.Partitions, partition => partition.VerifyReplay());
        }

        Cluster.IsWriting = false;
        Cluster.FaultedTopic = Schedule;
        Cluster.RunFor(2_000);
        Cluster.RunUntil(() => Array.TrueForAll(_producers, producer => producer.IsDone), "the producers finish");

        // A target rejects timestamps that are more than an hour ahead of its clock, so releases wait until the clocks agree.
        SetClocks(Cluster.Hosts.Min(host => host.Clock.WallMs));
        Settle();

        // The records with long delays have been carried many times. They must still be intact.
        SetClocks(Math.Max(Cluster.Hosts.Max(host => host.Clock.WallMs), Checker.LatestDueMs));
        foreach (var host in Cluster.Hosts)
        {
            host.Stop(StopKind.ProcessCrash);
            host.Start();
        }

        Settle();
        Checker.VerifyOutcomes();
    }

    private void Settle()
    {
        Cluster.RunUntil(Cluster.AreInSync, "all replicas are in the ISR");
        Checker.Await(partition => partition.FindOverdue());
        Checker.AwaitTrimming();
        Array.ForEach(Checker.Partitions, partition => partition.VerifyReplay());
    }

    private void AwaitProgress()
    {
        var before = Array.ConvertAll(_producers, producer => producer.CompletedCount);
        Cluster.RunUntil(
            () => _producers.Zip(before).All(pair => pair.First.CompletedCount > pair.Second),
            "the healed cluster responds to producers"
        );
    }

    private void Disturb()
    {
        var host = Cluster.Hosts[Random.Next(Cluster.Size)];
        switch (Random.Next(7))
        {
            case < 2:
                Cluster.Faults.Add(ScheduleEvents.DelayChanged);
                Configure(Schedule, ScheduleSettings.DelayKey, Random.Next(4) * 700);
                break;
            case < 4:
                Configure(Target, "max.message.bytes", Random.Chance(0.7) ? ScheduleWorkload.LargeBytes : 1_000_000);
                break;
            case < 6:
                Cluster.Faults.Add(ScheduleEvents.ClockSkew);
                JumpClock(host, Random.Next(6_000) - 3_000);
                break;
            default:
                Cluster.Faults.Add(ScheduleEvents.ClockJump);
                JumpClock(host, 120_000 + Random.Next(7_200_000));
                break;
        }
    }

    private void SetClocks(long wallMs)
    {
        foreach (var host in Cluster.Hosts)
        {
            JumpClock(host, wallMs - host.Clock.WallMs);
        }
    }

    private void JumpClock(ClusterHost host, long ms)
    {
        Cluster.Log($"the clock of node {host.Id} jumps by {ms} ms");
        host.TrustedTime.Jump(ms);
    }

    // The change may fail. The checkers read the settings in effect from the leaders.
    private void Configure(string topic, string key, long value)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 2,
                    ResourceName = topic,
                    Configs = [new() { Name = key, Value = Format(value) }],
                },
            ],
        };
        Cluster.Send<IncrementalAlterConfigsResponse>(request, 1 + Random.Next(Cluster.Size), 9092, reply =>
            Cluster.Log($"setting {key}={value} on {topic}: {reply?.Responses[0].ErrorCode}")
        );
    }

    private void CreateTopics()
    {
        Cluster.CreateTopic(Target, WholeClusterWorld.Partitions);
        Cluster.CreateTopic(Checks, 1 + Random.Next(WholeClusterWorld.Partitions));
        Cluster.CreateTopic(
            Schedule,
            WholeClusterWorld.Partitions,
            (ScheduleSettings.TargetKey, Target),
            (ScheduleSettings.CheckTopicKey, Checks),
            (ScheduleSettings.DelayKey, Format(Random.Next(3) * 700)),
            (ScheduleSettings.CheckAfterKey, Format(Settings.CheckAfterMs)),
            (ScheduleSettings.CheckIntervalKey, Format(Settings.CheckIntervalMs)),
            (ScheduleSettings.CheckAttemptsKey, Format(Settings.CheckAttempts))
        );
        Cluster.RunUntil(Cluster.AreInSync, "all nodes have the topics");
        ScheduleId = Cluster.Hosts[0].Node!.Image.Topics.Find(Schedule)!.Id;
    }

    private static string Format(long value) => value.ToString(CultureInfo.InvariantCulture);
}
