namespace Barnabas.Client.Consuming.Sharing;

/// <summary>The validated settings of a share consumer. Immutable.</summary>
/// <param name="GroupId">The share group.</param>
/// <param name="Consumer">The limits and timeouts that mean the same as for an ordinary consumer.</param>
internal sealed record ShareSettings(string GroupId, ConsumerSettings Consumer)
{
    public required ShareAcknowledgementMode AcknowledgementMode { get; init; }

    public required ShareAcquireMode AcquireMode { get; init; }

    public required bool EnableAutoRenew { get; init; }

    public required Func<RecordException, AcknowledgeType>? OnUnreadableRecord { get; init; }

    public required Action<AcknowledgementFailure>? OnAcknowledgementFailed { get; init; }
}
