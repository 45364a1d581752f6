namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// Tracks when each peer last used a certificate from each CA, so that an operator can see who would be locked out by removing a CA. It
/// keeps the <see cref="SubjectsMax"/> most recent subjects per CA. Safe from any thread.
/// </summary>
internal sealed class AuthorityUses
{
    /// <summary>The maximum number of subjects per CA.</summary>
    public const int SubjectsMax = 1_000;

    /// <summary>The subject under which peers beyond the limit are counted.</summary>
    public const string Others = "others";

    private readonly Lock _gate = new();
    private readonly Dictionary<TrustedAuthority, Dictionary<string, Use>> _all = [];

    /// <summary>Records an opened connection. The caller must call <see cref="End"/> when it closes.</summary>
    public Use Begin(TrustedAuthority authority, string subject)
    {
        lock (_gate)
        {
            if (!_all.TryGetValue(authority, out var subjects))
            {
                _all.Add(authority, subjects = new Dictionary<string, Use>(StringComparer.Ordinal));
            }

            if (!subjects.TryGetValue(subject, out var use))
            {
                subject = subjects.Count < SubjectsMax || ForgetOldest(subjects) ? subject : Others;
                use = subjects.GetValueOrDefault(subject) ?? new Use();
                subjects[subject] = use;
            }

            use.Open++;
            return use;
        }
    }

    /// <summary>Records a closed connection.</summary>
    public void End(Use use, long nowMs)
    {
        lock (_gate)
        {
            use.Open--;
            use.LastMs = nowMs;
        }
    }

    /// <summary>Returns all subjects with the time of their last use, which is the current time for an open connection.</summary>
    public IReadOnlyList<(TrustedAuthority Authority, string Subject, long LastMs)> All(long nowMs)
    {
        lock (_gate)
        {
            return [.. _all.SelectMany(authority => authority.Value.Select(pair => (authority.Key, pair.Key, pair.Value.Open > 0 ? nowMs : pair.Value.LastMs)))];
        }
    }

    private static bool ForgetOldest(Dictionary<string, Use> subjects) =>
        subjects.Keys.Where(subject => subjects[subject].Open == 0).MinBy(subject => subjects[subject].LastMs) is { } oldest && subjects.Remove(oldest);

    /// <summary>The connections of one subject. Guarded by its owner's lock.</summary>
    internal sealed class Use
    {
        /// <summary>The number of open connections.</summary>
        public int Open { get; set; }

        /// <summary>The time in milliseconds at which the last connection closed.</summary>
        public long LastMs { get; set; }
    }
}
