using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Operations.Topics;

/// <summary>Explains in advance why brokers would reject DeleteRecords, whose response has only POLICY_VIOLATION. Stateless.</summary>
internal static class RecordDeletion
{
    private const string PolicyKey = "cleanup.policy";

    /// <summary>Checks the topics whose configuration the principal may describe.</summary>
    /// <exception cref="ArgumentException">A topic is only compacted, or is a mirror topic.</exception>
    public static async Task CheckAsync(Admin admin, IEnumerable<string> topics, CancellationToken cancellationToken)
    {
        foreach (var topic in topics)
        {
            StateLoss.Check(topic, "deleting its records", allowsInternal: false, "Brokers do not allow that");
        }

        var configs = await admin.Configs.TryDescribeAsync(ConfigKind.Topic, topics, cancellationToken).ConfigureAwait(false);
        foreach (var (topic, result) in configs.Where(config => config.Value.Failure is null))
        {
            var values = result.GetValue().ToDictionary(entry => entry.Name, entry => entry.Value);
            if (MirrorTopicSettings.Read(values.GetValueOrDefault) is { IsReadOnly: true })
            {
                throw new ArgumentException($"{topic} is a mirror topic, which is read-only. Delete the records on its source");
            }

            if (values.GetValueOrDefault(PolicyKey) is { Length: > 0 } policy && !policy.Contains("delete", StringComparison.Ordinal))
            {
                throw new ArgumentException(
                    $"{topic} is compacted, and brokers delete records only if {PolicyKey} includes delete. Write tombstones, or set "
                        + $"{PolicyKey}=compact,delete, with which retention also deletes old records"
                );
            }
        }
    }
}
