using Barnabas.Client;
using Barnabas.Client.Schemas;
using Barnabas.Operations.Decoding;

namespace Barnabas.WebConsole;

/// <summary>The schema registry of a console. Immutable.</summary>
/// <param name="Url">The URL for messages and equivalent commands.</param>
/// <param name="Connect">Creates a connection with a visitor's credentials, and a timeout for each request.</param>
/// <param name="Cache">The parsed schemas of all visitors.</param>
internal sealed record ConsoleRegistry(string Url, Func<ClientSecurity, TimeSpan, RegistryTransport> Connect, CodecCache Cache)
{
    /// <summary>Whether the registry is outside the console's node, so that it may belong to another cluster.</summary>
    public bool IsExternal { get; init; }
}
