namespace Barnabas.Connect.Capture.Config;

/// <summary>The scheme of the <c>source</c> URL.</summary>
internal enum SourceKind
{
    MySql,
    MariaDb,
    PostgreSql,
}

/// <summary>The values of <c>source.tls</c>.</summary>
internal enum SourceTls
{
    Off,

    /// <summary>Encrypts without validating the certificate.</summary>
    Require,

    /// <summary>Validates the certificate chain but not the host name.</summary>
    VerifyCa,

    VerifyFull,
}

/// <summary>One server of the <c>source</c> URL.</summary>
/// <param name="Host">A name or an IP address, without brackets.</param>
/// <param name="Port">The TCP port.</param>
/// <param name="Tls">The value of <c>source.tls</c>, or the default for this host.</param>
internal sealed record SourceHost(string Host, int Port, SourceTls Tls = SourceTls.Off)
{
    public override string ToString() => Host.Contains(':') ? $"[{Host}]:{Port}" : $"{Host}:{Port}";
}

/// <summary>How to connect to the database. Immutable.</summary>
internal sealed record SourceSettings
{
    public required SourceKind Kind { get; init; }

    /// <summary>The servers, in the order in which to try them.</summary>
    public required IReadOnlyList<SourceHost> Hosts { get; init; }

    public required string User { get; init; }

    public string Password { get; init; } = "";

    /// <summary>PostgreSQL's database. It is null for MySQL and MariaDB.</summary>
    public string? Database { get; init; }

    /// <summary><c>source.tls.ca</c>: a PEM file of trusted CA certificates, or null for those of the operating system.</summary>
    public string? CaFile { get; init; }

    /// <summary><c>source.allow.public.key.retrieval</c>: whether MySQL's RSA key may be fetched without TLS.</summary>
    public bool AllowPublicKeyRetrieval { get; init; }

    /// <summary><c>source.server.id</c>: the replica ID to present to MySQL or MariaDB, or null to derive it from the name.</summary>
    public uint? ServerId { get; init; }

    /// <summary><c>source.slot</c>: PostgreSQL's replication slot, or null to derive it from the name.</summary>
    public string? Slot { get; init; }

    /// <summary><c>source.publication</c>: an existing publication, or null for one that the capture creates and maintains.</summary>
    public string? Publication { get; init; }

    /// <summary>Returns the URL without the password.</summary>
    public override string ToString() =>
        $"{Kind.ToString().ToLowerInvariant()}://{User}@{string.Join(',', Hosts)}{(Database is null ? "" : "/" + Database)}";
}
