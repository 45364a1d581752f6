namespace Barnabas.Client;

/// <summary>
/// Identifies the consumer whose offsets a transaction commits (Kafka's <c>ConsumerGroupMetadata</c>). The coordinator uses it to reject
/// offsets from a member that has lost its partitions.
/// </summary>
/// <param name="GroupId">The group ID.</param>
/// <param name="Generation">The generation or member epoch, or -1 for a consumer with manually assigned partitions.</param>
/// <param name="MemberId">The member ID, or an empty string for a consumer with manually assigned partitions.</param>
/// <param name="InstanceId">The <c>group.instance.id</c> of a static member, or null.</param>
public sealed record ConsumerGroup(string GroupId, int Generation = -1, string MemberId = "", string? InstanceId = null);
