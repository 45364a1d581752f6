using System.Globalization;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>MariaDB's position: the last transaction of each replication domain. Owned by one thread at a time.</summary>
internal sealed class MariaDbGtidSet : GtidSet
{
    private readonly SortedList<uint, Gtid> _last = [];

    public override bool IsEmpty => _last.Count == 0;

    /// <summary>The last transaction of each domain, in the order of the domains.</summary>
    public IList<Gtid> Last => _last.Values;

    // Without gtid_strict_mode, a number may be lower than its predecessor. The server resumes after the last GTID, not the highest.
    public override void Add(Gtid gtid) => _last[gtid.Domain] = gtid;

    // The same number from another server is another transaction: the histories have diverged.
    public override bool Contains(Gtid gtid) => _last.TryGetValue(gtid.Domain, out var last) && (gtid.Number < last.Number || gtid == last);

    public override bool Contains(GtidSet other) => ((MariaDbGtidSet)other).Last.All(Contains);

    public override GtidSet Clone()
    {
        var copy = new MariaDbGtidSet();
        foreach (var gtid in Last)
        {
            copy.Add(gtid);
        }

        return copy;
    }

    public override IEnumerable<Gtid> GetLast() => Last;

    public override GtidSet WithoutLast(Gtid gtid)
    {
        var copy = (MariaDbGtidSet)Clone();
        copy._last.Remove(gtid.Domain);
        if (gtid.Number > 1)
        {
            copy.Add(new Gtid(gtid.Domain, gtid.ServerId, gtid.Number - 1));
        }

        return copy;
    }

    public override string ToString() => string.Join(',', Last);

    protected override bool TryAddEntry(string entry) =>
        entry.Split('-') is [var first, var second, var third]
        && uint.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var domain)
        && uint.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var server)
        && ulong.TryParse(third, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        && _last.TryAdd(domain, new Gtid(domain, server, number));
}
