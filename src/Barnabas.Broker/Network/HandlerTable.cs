using Barnabas.Base;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Network;

/// <summary>An API that a listener serves, with its handler and the range of supported versions.</summary>
public sealed record ServedApi(IRequestHandler Handler, short Lowest, short Highest);

/// <summary>Maps each API of one kind of listener to its handler. Filled before the first connection, and immutable after that.</summary>
public sealed class HandlerTable(ApiListeners listener)
{
    private readonly ServedApi?[] _byKey = new ServedApi?[ApiTable.KeyCount];

    /// <summary>The kind of listener: broker or controller.</summary>
    public ApiListeners Listener => listener;

    /// <summary>
    /// Authorizes requests before they reach the handlers; null if authorization is disabled. Set before the first connection.
    /// </summary>
    internal Authorizer? Authorizer { get; set; }

    /// <summary>The served APIs, ordered by API key.</summary>
    public IEnumerable<ServedApi> Served => _byKey.OfType<ServedApi>();

    /// <summary>Serves an API in all its stable versions.</summary>
    public HandlerTable Add(IRequestHandler handler)
    {
        var api = ApiTable.Get(handler.Key);
        return Add(handler, api.Lowest, api.LatestStable);
    }

    /// <summary>Serves a range of versions of an API.</summary>
    public HandlerTable Add(IRequestHandler handler, short lowest, short highest)
    {
        var api = ApiTable.Get(handler.Key);
        Check.That((api.Listeners & listener) != 0 && _byKey[ApiTable.GetIndex(handler.Key)] is null);

        // An API without authorization rules must not be served.
        Check.That(ApiRules.Find(handler.Key) is not null);
        Check.That(lowest >= api.Lowest && lowest <= highest && highest <= api.Highest);
        _byKey[ApiTable.GetIndex(handler.Key)] = new ServedApi(handler, lowest, highest);
        return this;
    }

    /// <summary>Returns the handler for a request.</summary>
    /// <param name="header">The request's header.</param>
    /// <param name="isVersionServed">False for an ApiVersions request with an unsupported version, which still gets a response.</param>
    /// <exception cref="MalformedException">This listener does not serve the API or its version.</exception>
    internal IRequestHandler Find(in RequestHeaderView header, out bool isVersionServed)
    {
        var served = header.Api is null ? null : _byKey[ApiTable.GetIndex((ApiKey)header.Key)];
        if (served is null)
        {
            throw new MalformedException(
                $"API key {header.Key} is not supported on this listener "
                    + $"(version {header.Version} of {header.Api?.Name ?? "an unknown API"})"
            );
        }

        isVersionServed = header.Version >= served.Lowest && header.Version <= served.Highest;
        return isVersionServed || served.Handler.Key == ApiKey.ApiVersions
            ? served.Handler
            : throw new MalformedException(
                $"version {header.Version} of {header.Api!.Name} is not supported, only versions {served.Lowest} to {served.Highest}; "
                    + (header.Version < served.Lowest ? "upgrade the client, or raise" : "lower")
                    + " the Kafka version in the client's settings"
            );
    }

    /// <summary>Wraps every handler in the table.</summary>
    public void Wrap(Func<IRequestHandler, IRequestHandler> wrap)
    {
        for (var i = 0; i < _byKey.Length; i++)
        {
            _byKey[i] = _byKey[i] is { } served ? served with { Handler = wrap(served.Handler) } : null;
        }
    }

    /// <summary>Returns the served API with this key, or null.</summary>
    public ServedApi? Find(short apiKey) => ApiTable.Find(apiKey) is { } api ? _byKey[ApiTable.GetIndex(api.Key)] : null;
}
