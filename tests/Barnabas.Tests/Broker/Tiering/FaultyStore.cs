using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Barnabas.Base.Seams;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Records the calls to a real store, and fails or stalls the selected ones. Thread-safe.</summary>
internal sealed class FaultyStore : IObjectStore
{
    private readonly ConcurrentQueue<(string Call, string Key)> _calls = new();
    private IObjectStore _inner = null!;
    private volatile Fault? _fault;
    private int _stalled;
    private long _segmentBytes;

    /// <summary>The bytes of segments that have been read.</summary>
    public long SegmentBytes => Volatile.Read(ref _segmentBytes);

    public string Location => _inner.Location;

    /// <summary>The number of calls that wait for <see cref="Heal"/>.</summary>
    public int Stalled => Volatile.Read(ref _stalled);

    /// <summary>Deletions of keys that contain this text fail, regardless of the other faults.</summary>
    public string? DeniedDeletions { get; set; }

    /// <summary>Like <see cref="DeniedDeletions"/>, for listings.</summary>
    public string? DeniedListings { get; set; }

    public IObjectStore Wrap(IObjectStore inner)
    {
        _inner = inner;
        return this;
    }

    /// <summary>Counts the calls of a method with keys that contain a text.</summary>
    public int Count(string call, string text = "") => _calls.Count(each => each.Call == call && each.Key.Contains(text));

    /// <summary>Fails the calls of a method, or of all methods, with keys that contain a text.</summary>
    public void Fail(string? call = null, string text = "") => _fault = new(call, text, null);

    public void Stall(string? call = null, string text = "") => _fault = new(call, text, new());

    public void Heal() => Interlocked.Exchange(ref _fault, null)?.Healed?.SetResult();

    public void Put(string key, IByteSource source, long length) => Intercept(key).Put(key, source, length);

    public int Read(string key, long position, Span<byte> buffer)
    {
        var count = Intercept(key).Read(key, position, buffer);
        Interlocked.Add(ref _segmentBytes, key.EndsWith(".log", StringComparison.Ordinal) ? count : 0);
        return count;
    }

    public long? FindLength(string key) => Intercept(key).FindLength(key);

    public void Delete(string key) => Intercept(key).Delete(key);

    public IEnumerable<(string Key, long Length)> List(string folder) => Intercept(folder).List(folder);

    public void VerifyPermanent(string key) => Intercept(key).VerifyPermanent(key);

    public void Dispose() => _inner.Dispose();

    private IObjectStore Intercept(string key, [CallerMemberName] string call = "")
    {
        _calls.Enqueue((call, key));
        if (
            call switch
            {
                nameof(Delete) => DeniedDeletions,
                nameof(List) => DeniedListings,
                _ => null,
            }
                is { } denied
            && key.Contains(denied)
        )
        {
            throw new TieredStorageException("injected denial");
        }

        if (_fault is { } fault && (fault.Call ?? call) == call && key.Contains(fault.Text))
        {
            var healed = fault.Healed ?? throw new TieredStorageException("injected failure");
            Interlocked.Increment(ref _stalled);
            healed.Task.Wait();
            Interlocked.Decrement(ref _stalled);
        }

        return _inner;
    }

    private sealed record Fault(string? Call, string Text, TaskCompletionSource? Healed);
}
