using System.Globalization;
using Barnabas.Broker.Features;
using Barnabas.Broker.Security.Tls;
using Barnabas.Messages;

namespace Barnabas.Broker.Healing;

/// <summary>Reports expiring certificates, damaged replicas and connections that the system could not accept. Immutable.</summary>
/// <param name="broker">The broker.</param>
/// <param name="tls">Its certificates, or null without TLS.</param>
/// <param name="history">Receives the events.</param>
internal sealed class NodeConditions(BrokerContext broker, TlsManager? tls, ConditionHistory history) : BrokerFeature
{
    private const long RejectionHoldMs = 30_000;

    // These are the thresholds of the alert rules.
    private static readonly TimeSpan WarningPeriod = TimeSpan.FromDays(14),
        CriticalPeriod = TimeSpan.FromDays(2);

    private int Id => broker.Config.NodeId;

    /// <summary>Records that a listener could not accept a connection. Any thread may call it.</summary>
    public void OnAcceptFailed(string reason) =>
        history.Record(
            new(ConditionKind.ConnectionsRejected, "")
            {
                Severity = ConditionSeverity.Critical,
                Cause = $"broker {Id} rejects new connections: {reason}",
                PastCause = $"broker {Id} rejected new connections: {reason}",
                Action = "the broker kept its existing connections",
                Remedy = "raise the limit, or stop the clients that open too many connections",
                FollowUp = "raise the limit, or find the clients that opened too many connections",
            },
            RejectionHoldMs
        );

    /// <inheritdoc/>
    public override void ListConditions(List<Condition> conditions)
    {
        var now = DateTimeOffset.FromUnixTimeMilliseconds(broker.Clock.WallMs);
        foreach (var (use, expiry) in tls?.GetExpiries().Where(each => each.Expiry - now < WarningPeriod) ?? [])
        {
            var name = $"a certificate of broker {Id} ({use}) or its CA";
            var time = expiry.UtcDateTime.ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);
            conditions.Add(
                new(ConditionKind.CertificateExpiry, use)
                {
                    Severity = expiry - now < CriticalPeriod ? ConditionSeverity.Critical : ConditionSeverity.Warning,
                    Cause = expiry > now ? $"{name} expires at {time}" : $"{name} expired at {time}, so new connections fail",
                    PastCause = expiry > now ? $"{name} was about to expire" : $"{name} had expired at {time}",
                    Remedy = "renew the certificate, as docs/secure/tls.md describes",
                }
            );
        }

        // One more than the limit shows that the list is incomplete.
        conditions.AddRange(
            broker
                .Replicas.Table.Snapshot()
                .Where(replica => replica.IsIncomplete)
                .Take(ConditionHistory.MaxPerKind + 1)
                .Select(replica => new Condition(ConditionKind.ReplicaDamaged, $"{replica.Partition}")
                {
                    Topic = replica.Partition.Topic,
                    Partition = replica.Partition.Partition,
                    Cause = $"the replica of {replica.Partition} on broker {Id} lacks records, because segments are missing",
                    PastCause = $"the replica of {replica.Partition} on broker {Id} lacked records",
                    Action = "the broker kept the remaining segments",
                    Remedy = "see 'When segments are missing' in docs/reference/disk-recovery.md",
                })
        );
    }
}
