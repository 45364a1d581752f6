using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Migration;

/// <summary>Converts a consumer group to a classic group when its last consumer-protocol member leaves. Stateless.</summary>
internal static class Downgrade
{
    /// <summary>Whether downgrades are enabled and only classic-protocol members remain.</summary>
    public static bool IsDue(IReadOnlyList<ConsumerMember> remaining, ConsumerGroupConfig config) =>
        config.AllowsDowngrade && remaining.Count > 0 && remaining.All(member => member.Classic is not null);

    /// <summary>
    /// Adds the records that replace the consumer group with a classic group that has the same generation and assignment. Its members must
    /// rejoin.
    /// </summary>
    public static void Convert(ConsumerGroup group, IReadOnlyList<ConsumerMember> remaining, in GroupContext turn)
    {
        foreach (var member in group.Members)
        {
            turn.Decision.Add(new ConsumerCurrentRecord(group.Id, member.Id, null));
        }

        foreach (var member in group.Members)
        {
            turn.Decision.Add(new ConsumerTargetRecord(group.Id, member.Id, null));
        }

        foreach (var member in group.Members)
        {
            turn.Decision.Add(new ConsumerMemberRecord(group.Id, member.Id, null));
        }

        group.AddTombstones(turn.Decision);
        var image = turn.Coordinator.Image;

        // A member owns the partitions pending revocation until it rejoins, in case the group is upgraded again before then.
        var assignments = remaining.ToDictionary(
            member => member.Id,
            member =>
                ClassicProtocolCodec.WriteAssignment(
                    member,
                    [.. member.Assigned.Concat(member.Revoking).OrderBy(held => held.Partition)],
                    image
                )
        );
        var classic = CreateClassicGroup(group, remaining, turn.NowMs);
        turn.Decision.Add(RecordedGroup.CreateRecord(classic, member => assignments[member.Id]));

        // Pass the group to the replay now instead of to the later operation, because a consumer-protocol member could join and upgrade the
        // group again before that operation runs.
        turn.Coordinator.Converted = classic;
        turn.Coordinator.SubmitLater(new CompleteDowngradeOperation(classic.Id));
    }

    // Select a protocol that all members support. A member that does not support the group's protocol could not rejoin.
    private static ClassicGroup CreateClassicGroup(ConsumerGroup group, IReadOnlyList<ConsumerMember> remaining, long nowMs)
    {
        var classic = new ClassicGroup(group.Id) { Generation = group.Epoch, StateTimestampMs = nowMs };
        foreach (var member in remaining)
        {
            classic.Add(
                new ClassicMember(member.Id, member.InstanceId, member.ClientId, member.ClientHost)
                {
                    Protocols = member.Classic!.SupportedProtocols.ConvertAll(protocol => new JoinGroupRequest.JoinGroupRequestProtocol
                    {
                        Name = protocol.Name,
                        Metadata = protocol.Metadata,
                    }),
                    RebalanceTimeoutMs = member.RebalanceTimeoutMs,
                    SessionTimeoutMs = member.Classic.SessionTimeoutMs,
                },
                ClassicProtocolCodec.ProtocolType
            );
        }

        classic.ProtocolName = classic.SelectProtocol();
        return classic;
    }
}
