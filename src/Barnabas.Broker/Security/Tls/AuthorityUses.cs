namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// Who showed a certificate of which authority, and when last: whoever is about to take an authority out of a trust store has to know whom that would keep out.
/// Of each authority no more than <see cref="SubjectsMax"/> names are kept, those that were there last. Safe from any thread.
/// </summary>
internal sealed class AuthorityUses
{
    /// <summary>Names for each authority.</summary>
    public const int SubjectsMax = 1_000;

    /// <summary>Stands for all whose names find no room.</summary>
    public const string Others = "others";

    private readonly Lock _gate = new();
    private readonly Dictionary<TrustedAuthority, Dictionary<string, Use>> _all = [];

    /// <summary>A connection is there; <see cref="End"/> is to follow.</summary>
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

    /// <summary>The connection has ended.</summary>
    public void End(Use use, long nowMs)
    {
        lock (_gate)
        {
            use.Open--;
            use.LastMs = nowMs;
        }
    }

    /// <summary>All of them, with the time of the last use: now for who is connected.</summary>
    public IReadOnlyList<(TrustedAuthority Authority, string Subject, long LastMs)> All(long nowMs)
    {
        lock (_gate)
        {
            return [.. _all.SelectMany(authority => authority.Value.Select(pair => (authority.Key, pair.Key, pair.Value.Open > 0 ? nowMs : pair.Value.LastMs)))];
        }
    }

    private static bool ForgetOldest(Dictionary<string, Use> subjects) =>
        subjects.Keys.Where(subject => subjects[subject].Open == 0).MinBy(subject => subjects[subject].LastMs) is { } oldest && subjects.Remove(oldest);

    /// <summary>The connections of one name. Guarded by its owner.</summary>
    internal sealed class Use
    {
        /// <summary>How many there are.</summary>
        public int Open { get; set; }

        /// <summary>When the last one ended, milliseconds.</summary>
        public long LastMs { get; set; }
    }
}
