using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>
/// The core that producers, consumers and admin clients are built on: one loop that owns all client state, and the connections to brokers.
/// Created and disposed by one caller. Its members are owned by the loop, unless documented otherwise.
/// </summary>
internal sealed class ClientCore : IAsyncDisposable
{
    private readonly Action _stopLoop;

    /// <summary>Starts the loop, without connecting.</summary>
    public ClientCore(ConnectionSettings settings, bool allowAutoCreateTopics = false)
    {
        Settings = settings;
        (Loop, _stopLoop) = ClientPlatform.Current.StartLoop($"barnabas {settings.ClientId}");
        Endpoints = new EndpointPool(Loop, settings, new OverdueWatch(this));
        Metadata = new ClientMetadataCache(this) { AllowAutoCreateTopics = allowAutoCreateTopics };
        Coordinators = new CoordinatorCache(this);
    }

    /// <summary>The client's loop. Safe on any thread.</summary>
    public Loop Loop { get; }

    /// <summary>The connection settings. Safe on any thread.</summary>
    public ConnectionSettings Settings { get; }

    public EndpointPool Endpoints { get; }

    public ClientMetadataCache Metadata { get; }

    public CoordinatorCache Coordinators { get; }

    /// <summary>Describes the partitions that a consumer cannot fetch, for health checks. Null for other clients.</summary>
    public Func<string?>? FindFetchOutage { get; set; }

    /// <summary>The incomplete requests, which are failed on disposal so that no caller waits forever.</summary>
    public HashSet<IPendingRequest> PendingRequests { get; } = [];

    /// <summary>The failure with which requests complete after the client is disposed, or null until then.</summary>
    public CallFailure? DisposedFailure { get; private set; }

    /// <summary>Returns the backoff, with jitter, after this many failed attempts.</summary>
    public long GetRetryBackoffMs(int attempts) =>
        new RetryBackoff(Settings.RetryBackoffMs, Settings.MaxBackoffMs, MaxExponent: 20).GetDelayMs(
            attempts - 1,
            ClientPlatform.Current.Random
        );

    /// <summary>Runs an action on the loop, inline if the loop is idle. Call it from any thread outside the loop.</summary>
    public void Run(Action action) => Loop.PostOrRun(new ActionTask(action));

    /// <summary>Runs a function on the loop, and returns its result or its exception to an application thread.</summary>
    public Task<T> CallAsync<T>(Func<T> call)
    {
        var completion = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Run(() =>
        {
            try
            {
                completion.SetResult(call());
            }
            catch (Exception error) when (error is not CheckFailedException)
            {
                completion.SetException(error);
            }
        });
        return completion.Task;
    }

    /// <summary>Sends a <see cref="RetryingRequest{TResponse}"/> from any thread, and returns its response.</summary>
    /// <exception cref="BarnabasException">The request timed out, or <paramref name="getError"/> found an error in the
    /// response.</exception>
    public async Task<TResponse> SendAsync<TResponse>(
        RequestTarget target,
        Func<short, IMessage> request,
        Func<TResponse, ErrorCode> getError,
        long timeoutMs,
        CancellationToken cancellationToken,
        short highestVersion = short.MaxValue
    )
        where TResponse : class, IMessage<TResponse>
    {
        cancellationToken.ThrowIfCancellationRequested();
        var completion = new TaskCompletionSource<TResponse>(TaskCreationOptions.RunContinuationsAsynchronously);
        var pending = new RetryingRequest<TResponse>
        {
            Target = target,
            CreateRequest = request,
            GetError = getError,
            MaxVersion = highestVersion,
            OnCompleted = (response, failure) =>
            {
                if (failure is null)
                {
                    completion.TrySetResult(response!);
                }
                else
                {
                    completion.TrySetException(new BarnabasException(failure));
                }
            },
        };
        Run(() => pending.Start(this, timeoutMs));
        using var registration = cancellationToken.UnsafeRegister(
            _ =>
            {
                completion.TrySetCanceled(cancellationToken);
                Run(() => pending.Abort(new CallFailure(ErrorCode.NetworkException, "cancelled")));
            },
            null
        );
        return await completion.Task.ConfigureAwait(false);
    }

    /// <summary>Fails pending requests, closes the connections and stops the thread.</summary>
    public async ValueTask DisposeAsync()
    {
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Run(() =>
        {
            DisposedFailure = new CallFailure(ErrorCode.NetworkException, "the client is disposed");
            foreach (var pending in PendingRequests.ToArray())
            {
                pending.Abort(DisposedFailure);
            }

            Endpoints.CloseAll(DisposedFailure);
            closed.SetResult();
        });
        await closed.Task.ConfigureAwait(false);
        _stopLoop();
    }
}
