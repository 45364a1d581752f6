using System.Text;
using Barnabas.Client;
using Barnabas.Connect.Mirror.State;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Mirror;

/// <summary>What the target knows about a mirror in copy mode.</summary>
/// <param name="Name">The name of the mirror.</param>
/// <param name="Status">The status that the active instance stored last, with the phase corrected by the members of the group.</param>
/// <param name="Instances">The number of running instances.</param>
/// <param name="Failures">The stored failures, by source topic.</param>
internal sealed record MirrorReport(string Name, MirrorStatus Status, int Instances, IReadOnlyDictionary<string, StoredFailure> Failures);

/// <summary>Inspects and changes a mirror through its state topic on the target. Immutable.</summary>
internal sealed class MirrorControl(Admin admin, KafkaClients clients)
{
    /// <summary>Returns null if the mirror does not exist.</summary>
    public async Task<MirrorReport?> DescribeAsync(CancellationToken cancellationToken)
    {
        if (await StateTopic.ReadStableAsync(admin, clients, cancellationToken) is not { } entries)
        {
            return null;
        }

        var state = new MirrorState(entries);
        var status = state.ReadStatus() ?? new MirrorStatus();
        var instances = await Election.CountInstancesAsync(admin, clients, cancellationToken);

        // A killed instance cannot store that it has stopped, and a new one has not stored a status yet.
        var phase = (instances, status.Phase) switch
        {
            (0, MirrorPhase.Failed) => MirrorPhase.Failed,
            (0, _) => MirrorPhase.Stopped,
            (_, MirrorPhase.Stopped or MirrorPhase.Failed) => MirrorPhase.Starting,
            var (_, stored) => stored,
        };
        return new MirrorReport(
            clients.Name, status with { Phase = phase }, instances,
            state.ReadTopics().Where(topic => topic.Value.Failure is not null).ToDictionary(each => each.Key, each => each.Value.Failure!));
    }

    /// <summary>Accepts the loss that has stopped a topic. A stopped mirror continues the topic when it starts.</summary>
    public Task RequestSkipAsync(string topic, CancellationToken cancellationToken) =>
        StateTopic.RequestAsync(clients, [Encoding.UTF8.GetBytes(topic)], cancellationToken);
}
