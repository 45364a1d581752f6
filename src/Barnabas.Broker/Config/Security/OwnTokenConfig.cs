namespace Barnabas.Broker.Config.Security;

/// <summary>How this node comes to the token with which it logs in at others. Immutable.</summary>
public sealed record OwnTokenConfig
{
    /// <summary>Who gives it out, or the file in which it lies; null for one without a signature, which the node writes itself.</summary>
    public Uri? At { get; init; }

    /// <summary>Whose certificates that provider may have; null for those of the machine.</summary>
    public AuthorityFile? Authorities { get; init; }

    /// <summary>Who this node is to its provider; empty where what proves that says it too.</summary>
    public string ClientId { get; init; } = "";

    /// <summary>How it proves that, unless by <see cref="AssertionFile"/>.</summary>
    public string ClientSecret { get; init; } = "";

    /// <summary>A file with a token of somebody whom the provider trusts, which proves it; null for a secret.</summary>
    public string? AssertionFile { get; init; }

    /// <summary>What the token is to be for; null for what the provider thinks.</summary>
    public string? Scope { get; init; }

    /// <summary>What a token without a signature says, as the options of JAAS have it.</summary>
    public IReadOnlyDictionary<string, string>? Unsigned { get; init; }

    /// <summary>The claim that names the user.</summary>
    public string UserClaim { get; init; } = "sub";

    /// <summary>When a token is renewed.</summary>
    public TokenRenewal Renewal { get; init; } = new();

    /// <summary>How long the provider may take to answer.</summary>
    public long AnswerMsMax { get; init; } = 10_000;

    /// <summary>Without the secret.</summary>
    public override string ToString() => At?.ToString() ?? "a token without a signature";
}

/// <summary>When a token is renewed: Kafka's keys under <c>sasl.login.</c>. Immutable.</summary>
public sealed record TokenRenewal
{
    /// <summary>The share of its life after which it is.</summary>
    public double Share { get; init; } = 0.8;

    /// <summary>The greatest random share that is added, so that not all nodes ask at once.</summary>
    public double Jitter { get; init; } = 0.05;

    /// <summary>The shortest time between two renewals, where its life is long enough.</summary>
    public long PauseMs { get; init; } = 60_000;

    /// <summary>How long before its end it is at the latest, where its life is long enough.</summary>
    public long ReserveMs { get; init; } = 300_000;

    /// <summary>The first wait after a provider that gave none.</summary>
    public long RetryMs { get; init; } = 100;

    /// <summary>The longest.</summary>
    public long RetryMsMax { get; init; } = 10_000;
}

/// <summary>A file with the certificates of authorities. Immutable.</summary>
/// <param name="Path">PEM, PKCS#12 or JKS.</param>
/// <param name="Password">Of the store; null for none.</param>
public sealed record AuthorityFile(string Path, string? Password)
{
    /// <summary>Without the password.</summary>
    public override string ToString() => Path;
}
