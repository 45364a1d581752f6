namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>The global ID of one transaction. MySQL's has a <see cref="Source"/> and a tag; MariaDB's has a domain and a server.</summary>
internal readonly record struct Gtid
{
    public Gtid(Guid source, string tag, ulong number)
    {
        Source = source;
        Tag = tag;
        Number = number;
    }

    public Gtid(uint domain, uint serverId, ulong number)
    {
        Domain = domain;
        ServerId = serverId;
        Number = number;
    }

    public Guid Source { get; }

    /// <summary>MySQL's tag, or empty. It is null for MariaDB.</summary>
    public string? Tag { get; }

    public uint Domain { get; }

    public uint ServerId { get; }

    /// <summary>The sequence number within the source and tag, or within the domain.</summary>
    public ulong Number { get; }

    public override string ToString() =>
        Tag switch
        {
            null => $"{Domain}-{ServerId}-{Number}",
            "" => $"{Source}:{Number}",
            _ => $"{Source}:{Tag}:{Number}",
        };
}
