namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>A set of transactions. Its text is in the server's syntax. Owned by one thread at a time.</summary>
internal abstract class GtidSet
{
    public abstract bool IsEmpty { get; }

    /// <summary>Parses <c>gtid_executed</c> of MySQL or <c>gtid_binlog_pos</c> of MariaDB. Empty text is the empty set.</summary>
    /// <exception cref="FormatException">The text is not a GTID set of that server.</exception>
    public static GtidSet Parse(string text, bool isMariaDb)
    {
        GtidSet set = isMariaDb ? new MariaDbGtidSet() : new MySqlGtidSet();
        foreach (var entry in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (!set.TryAddEntry(entry))
            {
                throw new FormatException(
                    isMariaDb
                        ? $"'{entry}' is not a MariaDB GTID; write one DOMAIN-SERVER-NUMBER for each domain, such as 0-1-29"
                        : $"'{entry}' is not a MySQL GTID set; write UUID:FIRST-LAST, such as 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-29"
                );
            }
        }

        return set;
    }

    /// <summary>Adds the transaction that follows in the binlog.</summary>
    public abstract void Add(Gtid gtid);

    public abstract bool Contains(Gtid gtid);

    /// <summary>Returns whether every transaction of another set of the same server type is in this set.</summary>
    public abstract bool Contains(GtidSet other);

    public abstract GtidSet Clone();

    /// <summary>Returns the last transaction of each source or domain.</summary>
    public abstract IEnumerable<Gtid> GetLast();

    /// <summary>Returns a copy without a result of <see cref="GetLast"/>. MariaDB's previous GTID is a guess.</summary>
    public abstract GtidSet WithoutLast(Gtid gtid);

    /// <summary>Adds the text between two commas. Returns false if the text is invalid.</summary>
    protected abstract bool TryAddEntry(string entry);
}
