using System.Net.Security;
using Barnabas.Client;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole;

/// <summary>The settings of a <see cref="ConsoleServer"/>. Immutable.</summary>
internal sealed record ConsoleOptions
{
    /// <summary>Sets the bootstrap servers and the TLS settings of a visitor's clients.</summary>
    public required Action<ClientOptions> ConfigureClient { get; init; }

    /// <summary>The parts of the program that the console shares with its commands.</summary>
    public required IConsoleCommands Commands { get; init; }

    /// <summary>Logs an unexpected exception, with the page that caused it.</summary>
    public required Action<string, Exception> OnError { get; init; }

    /// <summary>The connection options of an equivalent command, such as <c>--brokers kafka:9092</c>.</summary>
    public IReadOnlyList<string> ConnectionArguments { get; init; } = [];

    /// <summary>The SASL mechanisms for signing in, in order of preference. Without any, visitors do not sign in.</summary>
    public IReadOnlyList<SaslMechanism> Mechanisms { get; init; } = [];

    /// <summary>The key with which several consoles accept each other's sign-ins, or null.</summary>
    public SessionKey? SessionKey { get; init; }

    /// <summary>The principal of visitors who do not sign in.</summary>
    public string SharedPrincipal { get; init; } = "User:ANONYMOUS";

    /// <summary>Returns the current certificate for HTTPS; null for plain HTTP.</summary>
    public Func<SslStreamCertificateContext>? GetCertificate { get; init; }

    /// <summary>The public URL behind a proxy, or null.</summary>
    public Uri? Url { get; init; }

    /// <summary>
    /// The host names that requests may use, in addition to IP addresses, <c>localhost</c> and that of <see cref="Url"/>.
    /// </summary>
    public IReadOnlyList<string> HostNames { get; init; } = [];

    /// <summary>The schema registry, or null.</summary>
    public ConsoleRegistry? Registry { get; init; }

    /// <summary>What the operator must do if there is no <see cref="Registry"/>.</summary>
    public string NoRegistryReason { get; init; } = "The registry of this node is off. Set barnabas.registry.listen.";

    /// <summary>Whether every change is rejected.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>How long a page waits for the cluster. It then shows what it has, and names what is missing.</summary>
    public TimeSpan PageTimeout { get; init; } = TimeSpan.FromSeconds(1.6);

    /// <summary>The time limit of a change, and of a read that continues after its page was sent.</summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>The clock for sign-ins and cached results.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Parses the public URL.</summary>
    /// <exception cref="ArgumentException">The text is not an HTTP or HTTPS URL, or has a query, a fragment or a user.</exception>
    public static Uri ParseUrl(string name, string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", Query: "", Fragment: "", UserInfo: "" }
            ? new Uri(url.AbsoluteUri.TrimEnd('/') + "/")
            : throw new ArgumentException($"{name}: '{text}' is not a URL such as https://example.com/kafka");
}
