using System.Security.Cryptography;
using System.Text;

namespace Barnabas.WebConsole.Visitors;

/// <summary>Holds the visitors in memory, by a hash of their cookie or credentials, and ends those that are idle. Thread-safe.</summary>
internal sealed class VisitorStore : IAsyncDisposable
{
    /// <summary>The number of visitors. Each has clients, which cost threads.</summary>
    public const int MaxVisitors = 64;

    public static readonly TimeSpan MaxIdleTime = TimeSpan.FromMinutes(30);

    /// <summary>The number of sign-ins of one principal, so that it cannot take all places.</summary>
    private const int MaxPerPrincipal = 8;

    private readonly ConsoleOptions _options;
    private readonly Dictionary<string, Visitor> _visitors = [];
    private readonly ITimer _timer;
    private Visitor? _shared;
    private bool _isDisposed;

    public VisitorStore(ConsoleOptions options)
    {
        _options = options;
        _timer = options.Time.CreateTimer(_ => RemoveExpired(), null, TimeSpan.FromMinutes(1), TimeSpan.FromMinutes(1));
    }

    /// <summary>The limits of the whole console.</summary>
    public StreamSlots Slots { get; } = new(searches: 8, tails: 32);

    /// <summary>Returns the visitor of a console without sign-in.</summary>
    public Visitor GetShared()
    {
        lock (_visitors)
        {
            return _isDisposed ? throw new OperationCanceledException() : _shared ??= new(_options, _options.SharedPrincipal, null, Slots);
        }
    }

    public Visitor? Find(string secret)
    {
        RemoveExpired();
        lock (_visitors)
        {
            return _visitors.GetValueOrDefault(Hash(secret));
        }
    }

    /// <summary>Takes ownership of a visitor, and returns the visitor that the secret now identifies.</summary>
    /// <exception cref="PageException">The console has too many visitors.</exception>
    public Visitor Add(string secret, Visitor visitor)
    {
        RemoveExpired();
        lock (_visitors)
        {
            var same = _visitors.Values.Where(each => each.Principal == visitor.Principal).ToList();
            var oldest = same.Count >= MaxPerPrincipal ? same.MaxBy(each => each.IdleTime) : null;
            Remove(each => each == oldest);
            if (!_isDisposed && _visitors.Count < MaxVisitors && _visitors.TryAdd(Hash(secret), visitor))
            {
                return visitor;
            }

            // Concurrent requests with the same credentials authenticate concurrently.
            End(visitor);
            return _visitors.GetValueOrDefault(Hash(secret))
                ?? throw new PageException(
                    StatusCodes.Status503ServiceUnavailable,
                    $"The console already has {MaxVisitors} visitors. Try again when one has signed out."
                );
        }
    }

    /// <summary>Signs out the visitors that match.</summary>
    public void Remove(Func<Visitor, bool> matches)
    {
        lock (_visitors)
        {
            foreach (var (key, visitor) in _visitors.Where(each => matches(each.Value)))
            {
                _visitors.Remove(key);
                End(visitor);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _timer.DisposeAsync();
        List<Visitor?> all;
        lock (_visitors)
        {
            all = [.. _visitors.Values, _shared];
            _shared = null;
            _isDisposed = true;
            _visitors.Clear();
        }

        await Task.WhenAll(all.OfType<Visitor>().Select(visitor => visitor.DisposeAsync().AsTask()));
    }

    // The time of a lookup by hash reveals nothing about a secret.
    private static string Hash(string secret) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(secret)));

    private static void End(Visitor visitor) => _ = Task.Run(() => visitor.DisposeAsync().AsTask());

    private void RemoveExpired()
    {
        lock (_visitors)
        {
            Remove(visitor => visitor.IsRejected || visitor.IdleTime >= MaxIdleTime);
            foreach (var visitor in _visitors.Values.Append(_shared))
            {
                visitor?.Cache.RemoveExpired();
            }
        }
    }
}
