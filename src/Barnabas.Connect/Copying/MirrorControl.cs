using System.Text;
using Barnabas.Client;
using Barnabas.Client.Administering.Copying;
using Barnabas.Connect.Copying.State;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Copying;

/// <summary>The status of a mirror in copy mode, with its stored failures by source topic.</summary>
internal sealed record MirrorReport(string Name, CopyStatus Stored, int Instances, IReadOnlyDictionary<string, StoredFailure> Failures)
    : CopyReport(Name, Stored, Instances);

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

        var state = new CopyState(entries);
        return new MirrorReport(
            clients.Name,
            state.ReadStatus() ?? new CopyStatus(),
            await Election.CountInstancesAsync(admin, clients, cancellationToken),
            state.ReadTopics().Where(topic => topic.Value.Failure is not null).ToDictionary(each => each.Key, each => each.Value.Failure!)
        );
    }

    /// <summary>Accepts the loss that has stopped a topic. A stopped mirror continues the topic when it starts.</summary>
    public Task RequestSkipAsync(string topic, CancellationToken cancellationToken) =>
        StateTopic.RequestAsync(clients, [Encoding.UTF8.GetBytes(topic)], cancellationToken);
}
