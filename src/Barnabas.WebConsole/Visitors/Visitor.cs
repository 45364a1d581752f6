using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Schemas;
using Barnabas.Operations.Decoding;

namespace Barnabas.WebConsole.Visitors;

/// <summary>A principal that uses the console, with its own clients and cached results. Thread-safe.</summary>
internal sealed class Visitor : IAsyncDisposable
{
    /// <summary>The time after which the credentials are presented to the cluster again.</summary>
    public static readonly TimeSpan VerificationInterval = TimeSpan.FromSeconds(25);

    private static readonly TimeSpan ConnectionIdleTime = TimeSpan.FromSeconds(60);

    private readonly ConsoleOptions _options;
    private readonly Action<ClientSecurity>? _authenticate;
    private readonly CancellationTokenSource _ended = new();
    private readonly Lock _lock = new();
    private Admin? _operator;
    private SchemaCatalog? _schemas;
    private Task<bool>? _verification;
    private long _lastActiveTimestamp,
        _verificationTimestamp;

    /// <summary>Creates the clients, which connect on first use.</summary>
    /// <param name="options">The settings of the console.</param>
    /// <param name="principal">The name that pages show.</param>
    /// <param name="authenticate">Sets the visitor's credentials; null for a visitor who does not sign in.</param>
    /// <param name="nodeSlots">The limits that all visitors share.</param>
    public Visitor(ConsoleOptions options, string principal, Action<ClientSecurity>? authenticate, StreamSlots nodeSlots)
    {
        _options = options;
        Principal = principal;
        _authenticate = authenticate;
        Slots = new StreamSlots(searches: 2, tails: 8, nodeSlots);
        Cache = new ReadCache(options.Time);
        Outcomes = new ChangeOutcomes(options, principal);
        Admin = CreateAdmin();
        MarkActive();
    }

    public string Principal { get; }

    /// <summary>Whether the visitor signed in with the form, and can sign out.</summary>
    public bool HasCookie { get; init; }

    /// <summary>The client for requests that a broker serves without the controller.</summary>
    public Admin Admin { get; }

    /// <summary>
    /// The client for changes, and for requests that wait for the controller. A broker responds to the requests of a connection in order,
    /// so on <see cref="Admin"/> they would delay every page.
    /// </summary>
    /// <exception cref="OperationCanceledException">The visitor has signed out.</exception>
    public Admin Operator
    {
        get
        {
            lock (_lock)
            {
                Ended.ThrowIfCancellationRequested();
                return _operator ??= CreateAdmin();
            }
        }
    }

    /// <summary>The schema registry with this visitor's credentials, or null if the console has none.</summary>
    /// <exception cref="OperationCanceledException">The visitor has signed out.</exception>
    public SchemaCatalog? Schemas
    {
        get
        {
            lock (_lock)
            {
                Ended.ThrowIfCancellationRequested();
                if (_schemas is null && _options.Registry is { } registry)
                {
                    var client = new AdminOptions();
                    Configure(client);
                    var transport = registry.Connect(client.Security, _options.PageTimeout * 3);
                    transport.Check = registry.IsExternal
                        ? RegistryIdentity.WarnIfForeign(
                            token => RegistryIdentity.FindClusterIdAsync(Admin, token),
                            warning => RegistryWarning = warning
                        )
                        : null;
                    _schemas = new(transport, registry.Cache);
                }

                return _schemas;
            }
        }
    }

    /// <summary>Why the registry may have other schemas than the cluster's records, or null. Its first request sets this.</summary>
    public string? RegistryWarning { get; private set; }

    public ReadCache Cache { get; }

    public StreamSlots Slots { get; }

    public ChangeOutcomes Outcomes { get; }

    /// <summary>Cancelled when the visitor signs out or expires.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Whether the cluster has stopped accepting the credentials, so that the visitor must sign in again.</summary>
    public bool IsRejected { get; private set; }

    /// <summary>The time since the visitor's last action.</summary>
    public TimeSpan IdleTime => _options.Time.GetElapsedTime(Volatile.Read(ref _lastActiveTimestamp));

    public void MarkActive() => Volatile.Write(ref _lastActiveTimestamp, _options.Time.GetTimestamp());

    public void MarkRejected() => IsRejected = _authenticate is not null;

    /// <summary>
    /// Returns whether the cluster has recently accepted the credentials. A broker authenticates a connection only once, so a changed
    /// password or a removed user shows only on a new connection.
    /// </summary>
    /// <exception cref="PageException">The cluster cannot be reached.</exception>
    public Task<bool> VerifyAsync()
    {
        if (_authenticate is null)
        {
            return Task.FromResult(true);
        }

        lock (_lock)
        {
            if (
                _verification is null or { IsFaulted: true }
                || (_verification.IsCompleted && _options.Time.GetElapsedTime(_verificationTimestamp) >= VerificationInterval)
            )
            {
                _verificationTimestamp = _options.Time.GetTimestamp();
                _verification = Task.Run(AuthenticateAsync);
            }

            return _verification;
        }
    }

    /// <summary>Configures a client to act as this visitor.</summary>
    public void Configure(ClientOptions client)
    {
        _options.ConfigureClient(client);
        client.ClientId = "barnabas-console";
        client.MaxConnectionIdleTime = ConnectionIdleTime;
        _authenticate?.Invoke(client.Security);
    }

    /// <summary>Creates a producer for one change. It reports success only when all in-sync replicas have a record.</summary>
    public Producer<byte[]?, byte[]?> CreateProducer()
    {
        var options = new ProducerOptions
        {
            Linger = TimeSpan.Zero,
            MaxBlockTime = _options.CallTimeout,
            DeliveryTimeout = _options.CallTimeout,
            RequestTimeout = _options.CallTimeout / 2,
        };
        Configure(options);
        return new Producer<byte[]?, byte[]?>(options);
    }

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        Admin? created;
        lock (_lock)
        {
            created = _operator;
            _schemas?.Dispose();
        }

        await Admin.DisposeAsync();
        await (created?.DisposeAsync() ?? default);
    }

    private async Task<bool> AuthenticateAsync()
    {
        await using var probe = CreateAdmin();
        try
        {
            await probe.Calls.GetBrokerIdsAsync(probe.Calls.Begin(CancellationToken.None));
            return true;
        }
        catch (BarnabasException error) when (error.Error is ErrorCode.SaslAuthenticationFailed or ErrorCode.UnsupportedSaslMechanism)
        {
            MarkRejected();
            return false;
        }
        catch (BarnabasException error)
        {
            throw new PageException(StatusCodes.Status502BadGateway, $"The cluster cannot be reached: {error.Message}");
        }
    }

    private Admin CreateAdmin()
    {
        // If the first broker hangs, a second must have time to respond while the page still waits.
        var options = new AdminOptions
        {
            CallTimeout = _options.CallTimeout,
            HedgeDelayMs = (int)(_options.PageTimeout.TotalMilliseconds / 5),
        };
        Configure(options);
        return new Admin(options);
    }
}
