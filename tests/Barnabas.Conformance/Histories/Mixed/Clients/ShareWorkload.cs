using Barnabas.Client.Administering;
using Barnabas.Conformance.Histories.Mixed.Checks;
using Barnabas.Conformance.Histories.Mixed.Nodes;
using Barnabas.Conformance.Shares;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>Consumes in a share group, and checks the deliveries. Owned by its client thread, then by the round.</summary>
internal sealed class ShareWorkload(MixedCluster cluster, RoundTopics topics, RunMonitor monitor)
{
    public const string Group = "workers";

    private const sbyte Accept = 1,
        Release = 2;

    private readonly HashSet<string> _delivered = [],
        _accepted = [],
        _confirmed = [],
        _repeated = [];
    private int _confirmedCount;

    /// <summary>The number of records whose acceptance the broker has confirmed. Any thread may read it.</summary>
    public int ConfirmedCount => Volatile.Read(ref _confirmedCount);

    /// <summary>Makes the group read all committed records. Faults alone never reach its delivery limit.</summary>
    public void Configure() =>
        cluster.Change(admin =>
            admin.Configs.SetAsync(
                ConfigResource.Group(Group),
                new Dictionary<string, string?>
                {
                    ["share.auto.offset.reset"] = "earliest",
                    ["share.isolation.level"] = "read_committed",
                    ["share.delivery.count.limit"] = "25",
                }
            )
        );

    /// <summary>Accepts the records, but releases every tenth record at its first delivery.</summary>
    public void Consume(ClientThread thread)
    {
        using var consumer = new LibrdkafkaShareConsumer(cluster.Bootstrap, Group, topics.Events);
        while (thread.Pause(50))
        {
            List<string> pending = [];
            var isConfirmed = consumer.Poll(
                (name, _) =>
                {
                    if (_confirmed.Contains(name))
                    {
                        monitor.Note($"the share group has received {name} after its confirmed acceptance");
                        _repeated.Add(name);
                    }

                    if (_delivered.Add(name) && _delivered.Count % 10 == 0)
                    {
                        return Release;
                    }

                    _accepted.Add(name);
                    pending.Add(name);
                    return Accept;
                }
            );
            if (isConfirmed)
            {
                _confirmed.UnionWith(pending);
                Volatile.Write(ref _confirmedCount, _confirmed.Count);
            }
        }
    }

    /// <summary>Waits until the group reports no unfinished record. Any thread may call it.</summary>
    public void WaitUntilFinished() =>
        monitor.Until(() =>
            cluster.Call(admin => admin.ShareGroups.GetOffsetsAsync(Group)) is var offsets
            && RoundTopics.GetPartitions(topics.Events).All(partition => offsets.GetValueOrDefault(partition)?.Lag == 0)
        );

    /// <summary>Requires that the consumer has accepted every committed record, and received no other. Returns their number.</summary>
    public int Check(List<FinalRead> committed)
    {
        var names = committed.SelectMany(read => read.Records).Select(record => record.Name).ToHashSet();
        Assert.True(names.IsSubsetOf(_accepted), $"the share group skipped {string.Join(", ", names.Except(_accepted).Take(20))}");
        Assert.True(_delivered.IsSubsetOf(names), $"the share group received {string.Join(", ", _delivered.Except(names).Take(20))}");
        return names.Count;
    }

    /// <summary>Requires that no record was delivered after its confirmed acceptance. A paused leader that resumes may do that.</summary>
    public void AssertNotRepeated() =>
        Assert.True(_repeated.Count == 0, $"the share group received accepted records again: {string.Join(", ", _repeated.Take(20))}");
}
