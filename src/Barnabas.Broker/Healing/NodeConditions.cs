using System.Globalization;
using Barnabas.Broker.Features;
using Barnabas.Broker.Security.Tls;
using Barnabas.Messages;

namespace Barnabas.Broker.Healing;

/// <summary>Reports expiring certificates, damaged metadata and connections that the system could not accept. Immutable.</summary>
/// <param name="broker">The broker.</param>
/// <param name="tls">Its certificates, or null without TLS.</param>
/// <param name="history">Receives the events.</param>
internal sealed class NodeConditions(BrokerContext broker, TlsManager? tls, ConditionHistory history) : BrokerFeature
{
    private const long RejectionHoldMs = 30_000;

    // For a long-lived certificate, these result in the thresholds of the alert rules: 14 days and 2 days.
    private const int CriticalDivisor = 7;
    private static readonly TimeSpan MaxWarningPeriod = TimeSpan.FromDays(14);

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

    /// <summary>Records that the node has found its metadata log damaged. Any thread may call it.</summary>
    /// <param name="wasSetAside">Whether it has fetched the log again, instead of writing a snapshot.</param>
    public void OnMetadataDamaged(bool wasSetAside) =>
        history.Record(
            new(ConditionKind.MetadataDamaged, "")
            {
                Cause = $"the metadata log of node {Id} is damaged",
                PastCause = $"the metadata log of node {Id} was damaged",
                Action = (wasSetAside, broker.Live.Broker.IsHealingEnabled) switch
                {
                    (true, _) => "the node fetched it again from the controllers",
                    (_, true) => "the node replaced it with a snapshot",
                    _ => HealingConditions.Disabled,
                },
                Remedy = "set barnabas.healing.enable=true",
                FollowUp = wasSetAside
                    ? "check the disk, and delete the files that end in .damaged in __cluster_metadata-0"
                    : "check the disk",
            },
            holdMs: wasSetAside || broker.Live.Broker.IsHealingEnabled ? 0 : ConditionHistory.RetentionMs
        );

    /// <inheritdoc/>
    public override void ListConditions(List<Condition> conditions)
    {
        var now = DateTimeOffset.FromUnixTimeMilliseconds(broker.Clock.WallMs);
        var expiring =
            from each in tls?.ListValidities() ?? []
            let period = GetWarningPeriod(each.Expiry - each.Start)
            where each.Expiry - now < period
            orderby each.Expiry
            select (each.Use, each.Expiry, IsCritical: each.Expiry - now < period / CriticalDivisor);
        foreach (var (use, expiry, isCritical) in expiring.DistinctBy(each => each.Use))
        {
            var name = $"a certificate of broker {Id} ({use}) or its CA";
            var time = expiry.UtcDateTime.ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);
            conditions.Add(
                new(ConditionKind.CertificateExpiry, use)
                {
                    Severity = isCritical ? ConditionSeverity.Critical : ConditionSeverity.Warning,
                    Cause = expiry > now ? $"{name} expires at {time}" : $"{name} expired at {time}, so new connections fail",
                    PastCause = expiry > now ? $"{name} was about to expire" : $"{name} had expired at {time}",
                    Remedy = "renew the certificate, as docs/secure/tls.md describes",
                }
            );
        }
    }

    // An issuer of short-lived certificates renews them after half or two thirds of their lifetime, which is no fault.
    private static TimeSpan GetWarningPeriod(TimeSpan lifetime) => lifetime / 5 < MaxWarningPeriod ? lifetime / 5 : MaxWarningPeriod;
}
