using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Text;
using Barnabas.Client.OAuth;
using Barnabas.Shared;
using Microsoft.Extensions.Time.Testing;

namespace Barnabas.Client.Tests.Connections;

/// <summary>Tests when a client requests a token, on a virtual clock.</summary>
public sealed class TokenCacheTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly ConcurrentQueue<string> _warnings = new();
    private readonly TokenCache _cache;
    private Task _provider = Task.CompletedTask;
    private int _requests;

    public TokenCacheTests() => _cache = new(RequestAsync, _time, _warnings.Enqueue);

    [Fact]
    public void Token_is_reused_for_four_fifths_of_its_lifetime() =>
        Assert.Equal(["1", "1", "2", "2"], [GetAfter(0), GetAfter(79), GetAfter(1), GetAfter(79)]);

    [Fact]
    public void Last_token_is_used_during_an_outage_until_it_expires()
    {
        GetAfter(0);
        _provider = Task.FromException(new TokenRequestException("HTTP 503", isTransient: true));

        Assert.Equal(["1", "1", "1"], [GetAfter(80), GetAfter(0), GetAfter(19)]);
        Assert.Equal(3, _requests);
        Polling.Until(() => !_warnings.IsEmpty);
        Assert.Equal(["cannot refresh the OAuth token, which expires in 20 s: HTTP 503"], _warnings);
        Assert.True(Assert.Throws<TokenRequestException>(() => GetAfter(1)).IsTransient);

        _provider = Task.CompletedTask;
        Assert.Equal("5", GetAfter(1));
    }

    [Fact]
    public async Task Slow_refresh_is_shared_and_does_not_withhold_a_valid_token()
    {
        GetAfter(0);
        var response = new TaskCompletionSource();
        _provider = response.Task;
        var first = Task.Run(() => GetAfter(80));
        await Polling.Until(() => Task.FromResult(Volatile.Read(ref _requests) == 2));

        Assert.Equal("1", await Task.Run(() => GetAfter(1)).WaitAsync(Polling.Limit));

        response.SetResult();
        await first;
        Polling.Until(() => GetAfter(0) == "2");
        Assert.Equal(2, _requests);
    }

    [Fact]
    public void Rejected_token_is_replaced_at_most_once_per_second()
    {
        _cache.Reject(GetAfter(0));
        Assert.Equal(["1", "2"], [GetAfter(0), GetAfter(1)]);
        _cache.Reject("1");
        Assert.Equal("2", GetAfter(5));
    }

    [Fact]
    public void Unexpected_exception_does_not_prevent_the_next_request()
    {
        _provider = Task.FromException(new FormatException("odd"));
        Assert.Contains("odd", Assert.Throws<TokenRequestException>(() => GetAfter(0)).Message);
        _provider = Task.CompletedTask;
        Assert.Equal("2", GetAfter(1));
    }

    [Theory]
    [InlineData("300", null, 300)]
    [InlineData("\"300\"", null, 300)]
    [InlineData("300", 1100, 99.5)]
    [InlineData("300", 900, 300)]
    [InlineData("null", 1500, 499.5)]
    [InlineData("-1", null, 60)]
    [InlineData("1e300", null, 31_536_000)]
    public void Lifetime_is_the_shortest_that_the_provider_states(string expiresIn, int? exp, double seconds)
    {
        var token = exp is null ? "opaque" : $"e30.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes($$"""{"exp":{{exp}}}"""))}.";
        var response = Encoding.UTF8.GetBytes($$"""{"access_token":"{{token}}","expires_in":{{expiresIn}}}""");
        Assert.Equal(
            TimeSpan.FromSeconds(seconds),
            IssuedToken.Read(response, DateTimeOffset.FromUnixTimeMilliseconds(1_000_500))!.Lifetime
        );
    }

    private string GetAfter(int seconds)
    {
        _time.Advance(TimeSpan.FromSeconds(seconds));
        return _cache.Get();
    }

    private async Task<IssuedToken> RequestAsync()
    {
        var number = Interlocked.Increment(ref _requests);
        await _provider;
        return new($"{number}", TimeSpan.FromSeconds(100));
    }
}
