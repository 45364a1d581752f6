namespace Barnabas.Client.OAuth;

/// <summary>
/// The token that all connections of a client share. It is refreshed when it is needed, so an idle client sends no requests and has nothing
/// to stop. While the provider fails, the last token is used until it expires. Thread-safe.
/// </summary>
/// <param name="request">Requests a token.</param>
/// <param name="time">The clock.</param>
/// <param name="warn">Receives the first failure to refresh each token.</param>
internal sealed class TokenCache(Func<Task<IssuedToken>> request, TimeProvider time, Action<string>? warn)
{
    /// <summary>Below the 85% of a session at which a connection is replaced, so that the replacement gets a new token.</summary>
    private const double RefreshFraction = 0.8;

    /// <summary>The delay before a request that follows a failure or a rejected token.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>How long callers wait for a slow refresh although the last token is still valid.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly long _origin = time.GetTimestamp();
    private Task? _refresh;
    private string? _token;
    private TokenRequestException? _failure;
    private TimeSpan _requestedAt,
        _refreshAt,
        _expiresAt;

    private TimeSpan Now => time.GetElapsedTime(_origin);

    private string? ValidToken => Now < _expiresAt ? _token : null;

    /// <summary>Returns a token. Blocks while one is requested.</summary>
    /// <exception cref="TokenRequestException">No valid token is available.</exception>
    public string Get()
    {
        Task? refresh;
        TimeSpan patience;
        lock (_lock)
        {
            if (_refresh is null && Now >= _refreshAt)
            {
                _requestedAt = Now;
                _refresh = Task.Run(RefreshAsync);
            }

            (refresh, patience) = (_refresh, _requestedAt + Patience - Now);
        }

        if (refresh is not null && !refresh.Wait(patience > TimeSpan.Zero ? patience : TimeSpan.Zero))
        {
            lock (_lock)
            {
                if (ValidToken is { } previous)
                {
                    return previous;
                }
            }

            refresh.Wait();
        }

        lock (_lock)
        {
            return _failure is null ? _token! : ValidToken ?? throw new TokenRequestException(_failure.Message, _failure.IsTransient);
        }
    }

    /// <summary>Replaces a token early, because a server has rejected it, as after the provider has withdrawn a signing key.</summary>
    public void Reject(string token)
    {
        lock (_lock)
        {
            if (string.Equals(token, _token, StringComparison.Ordinal) && _requestedAt + RetryDelay < _refreshAt)
            {
                _refreshAt = _requestedAt + RetryDelay;
            }
        }
    }

    private async Task RefreshAsync()
    {
        try
        {
            var issued = await request().ConfigureAwait(false);
            lock (_lock)
            {
                (_token, _failure, _refresh) = (issued.Text, null, null);
                (_refreshAt, _expiresAt) = (_requestedAt + (issued.Lifetime * RefreshFraction), _requestedAt + issued.Lifetime);
            }
        }
        catch (Exception error)
        {
            // Any exception must end the refresh, or no other would ever start.
            OnFailed(error as TokenRequestException ?? new($"the token request failed: {error.Message}", isTransient: false));
        }
    }

    private void OnFailed(TokenRequestException failure)
    {
        TimeSpan remaining;
        lock (_lock)
        {
            remaining = _failure is null ? _expiresAt - Now : TimeSpan.Zero;
            (_failure, _refresh, _refreshAt) = (failure, null, Now + RetryDelay);
        }

        if (remaining > TimeSpan.Zero)
        {
            ClientOptions.Invoke(warn, $"cannot refresh the OAuth token, which expires in {remaining.TotalSeconds:0} s: {failure.Message}");
        }
    }
}
