using System.Collections.Concurrent;
using Barnabas.Client.Connections;
using Barnabas.Client.Producing;

namespace Barnabas.Client.Scheduling;

/// <summary>The topics that a producer has found to be schedule topics. A failed verification is not remembered. Thread-safe.</summary>
internal sealed class VerifiedScheduleTopics(ClientCore client, ProducerSettings settings)
{
    private readonly ConcurrentDictionary<string, string?> _targets = new(StringComparer.Ordinal);

    /// <summary>Whether records with a time or an action may be sent to the topic.</summary>
    public bool Contains(string topic) => !settings.VerifiesScheduleTopics || _targets.ContainsKey(topic);

    /// <summary>Verifies a topic unless that is done. Returns its target, or null if the target cannot be known.</summary>
    /// <exception cref="BarnabasException">The topic does not exist or is not a schedule topic, or no broker responded.</exception>
    public async Task<string?> VerifyAsync(string topic)
    {
        if (Contains(topic))
        {
            return _targets.GetValueOrDefault(topic);
        }

        var target = await ScheduleTargetLookup.FindAsync(client, topic, settings.MaxBlockMs).ConfigureAwait(false);
        if (_targets.TryAdd(topic, target) && target is null)
        {
            client.Settings.OnWarning(
                $"Cannot verify that {topic} is a schedule topic without the DescribeConfigs permission on it. If it is an ordinary topic, "
                    + "delayed and held records are delivered immediately"
            );
        }

        return target;
    }
}
