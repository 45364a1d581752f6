namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// Tracks when each peer last used a certificate from each CA, so that an operator can see which peers would be locked out by removing a
/// CA. It keeps the <see cref="MaxSubjects"/> most recent subjects per CA. Safe from any thread.
/// </summary>
internal sealed class CaUsageTracker
{
    /// <summary>The maximum number of subjects per CA.</summary>
    public const int MaxSubjects = 1_000;

    /// <summary>The subject under which peers beyond the limit are counted.</summary>
    public const string Others = "others";

    private readonly Lock _lock = new();
    private readonly Dictionary<TrustedAuthority, Dictionary<string, Usage>> _all = [];

    /// <summary>Records an opened connection. The caller must call <see cref="End"/> when it closes.</summary>
    public Usage Begin(TrustedAuthority authority, string subject)
    {
        lock (_lock)
        {
            if (!_all.TryGetValue(authority, out var subjects))
            {
                _all.Add(authority, subjects = new Dictionary<string, Usage>(StringComparer.Ordinal));
            }

            if (!subjects.TryGetValue(subject, out var use))
            {
                subject = subjects.Count < MaxSubjects || TryEvictOldest(subjects) ? subject : Others;
                use = subjects.GetValueOrDefault(subject) ?? new Usage();
                subjects[subject] = use;
            }

            use.Open++;
            return use;
        }
    }

    /// <summary>Records a closed connection.</summary>
    public void End(Usage use, long nowMs)
    {
        lock (_lock)
        {
            use.Open--;
            use.LastMs = nowMs;
        }
    }

    /// <summary>Returns all subjects with the time of their last use, which is the current time for an open connection.</summary>
    public IReadOnlyList<(TrustedAuthority Authority, string Subject, long LastMs)> GetAll(long nowMs)
    {
        lock (_lock)
        {
            return
            [
                .. _all.SelectMany(authority =>
                    authority.Value.Select(pair => (authority.Key, pair.Key, pair.Value.Open > 0 ? nowMs : pair.Value.LastMs))
                ),
            ];
        }
    }

    private static bool TryEvictOldest(Dictionary<string, Usage> subjects) =>
        subjects.Keys.Where(subject => subjects[subject].Open == 0).MinBy(subject => subjects[subject].LastMs) is { } oldest
        && subjects.Remove(oldest);

    /// <summary>The connections of one subject. Guarded by its owner's lock.</summary>
    internal sealed class Usage
    {
        /// <summary>The number of open connections.</summary>
        public int Open { get; set; }

        /// <summary>The time in milliseconds at which the last connection closed.</summary>
        public long LastMs { get; set; }
    }
}
