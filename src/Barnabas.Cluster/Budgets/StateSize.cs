namespace Barnabas.Cluster.Budgets;

/// <summary>The estimated memory of a coordinator's state, or of an addition to it. Immutable.</summary>
/// <param name="StoredBytes">What outlasts the clients: groups and offsets, transactional IDs, or share state.</param>
/// <param name="MemberBytes">What ends with a session or a transaction: members and pending offsets.</param>
public readonly record struct StateSize(long StoredBytes, long MemberBytes = 0)
{
    /// <summary>The size up to which an existing member or transaction grows without admission, so that it works at any usage.</summary>
    internal const int GuaranteedBytes = 4096;

    private const int StringBytes = 32;

    internal long TotalBytes => StoredBytes + MemberBytes;

    /// <summary>Returns the memory of a string and a reference to it.</summary>
    internal static long Measure(string? text) => string.IsNullOrEmpty(text) ? 0 : StringBytes + (2L * text.Length);

    /// <summary>Returns the growth that needs admission when existing state is replaced.</summary>
    internal static long GetGrowth(long beforeBytes, long afterBytes, long guaranteedBytes = GuaranteedBytes) =>
        afterBytes > Math.Max(beforeBytes, guaranteedBytes) ? afterBytes - beforeBytes : 0;

    internal StateSize Plus(StateSize other) => new(StoredBytes + other.StoredBytes, MemberBytes + other.MemberBytes);
}

/// <summary>What a request would add to a coordinator's state. The default adds nothing, and is always admitted. Immutable.</summary>
/// <param name="Size">The estimated addition.</param>
/// <param name="IsNew">Whether the request creates a group, a transactional ID or a share partition.</param>
public readonly record struct StateDemand(StateSize Size, bool IsNew = false);
