using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Broker.Platform.Sockets;

namespace Barnabas.Broker.Platform;

/// <summary>The transport implementations.</summary>
public enum TransportKind
{
    /// <summary>Barnabas's epoll loops. Linux only.</summary>
    Epoll,

    /// <summary>Asynchronous .NET sockets, on every platform.</summary>
    Sockets,
}

/// <summary>
/// The threads that all brokers in a process share: the I/O threads, a control thread for work that must never wait behind a produce
/// request (the controller, Raft and their connections), the background pool, and the reader and cleaner threads. The first broker starts
/// them, and the last stops them. Thread-safe.
/// </summary>
public sealed class IoLoopGroup : INodeThreads, IDisposable
{
    private static readonly Lock Gate = new();
    private static readonly Dictionary<TransportKind, SharedThreads> Shared = [];

    private readonly SharedThreads _threads;
    private readonly LoopHost[] _hosts;
    private readonly LoopHost _reading;
    private readonly List<DiskThread> _disks = [];
    private readonly Lazy<LoopHost> _watchdog;
    private DetachedLoopHost? _remote;
    private bool _released;

    private IoLoopGroup(SharedThreads threads, SystemClock clock)
    {
        _threads = threads;
        _hosts = threads.Io.Select(thread => new LoopHost(thread, clock)).ToArray();
        Control = new LoopHost(threads.Control, clock);
        BackgroundLoops = new LoopHost(threads.Control, clock, threads.Background);
        _reading = new LoopHost(threads.Control, clock, threads.Reading);
        CleaningLoops = new LoopHost(threads.Control, clock, threads.Cleaning);
        _watchdog = new(() => new LoopHost(threads.Watchdog.Value, clock));
    }

    /// <summary>The default transport on this platform.</summary>
    public static TransportKind DefaultKind => OperatingSystem.IsLinux() ? TransportKind.Epoll : TransportKind.Sockets;

    /// <summary>The transport that these loops support.</summary>
    public TransportKind Kind => _threads.Kind;

    /// <summary>One host per I/O thread, for the connections and shards of one broker.</summary>
    public IReadOnlyList<LoopHost> Io => _hosts;

    /// <summary>The host for the controller, Raft, and the controller listener's connections. Produce requests never run on it.</summary>
    public LoopHost Control { get; }

    /// <summary>The host for loops whose turns may block. They run on the background pool.</summary>
    public LoopHost BackgroundLoops { get; }

    /// <summary>The host for CPU-bound loops, which run at low priority so that they do not delay requests.</summary>
    public LoopHost CleaningLoops { get; }

    /// <summary>The pool for work that may block.</summary>
    public BackgroundPool Background => _threads.Background;

    IReadOnlyList<ILoopHost> INodeThreads.Io => _hosts;

    ILoopHost INodeThreads.Control => Control;

    ILoopHost INodeThreads.Watchdog => _watchdog.Value;

    ILoopHost INodeThreads.Background => BackgroundLoops;

    ILoopHost INodeThreads.Reading => _reading;

    ILoopHost INodeThreads.Cleaning => CleaningLoops;

    ILoopHost INodeThreads.Remote => _remote ??= new DetachedLoopHost();

    /// <summary>Acquires the shared threads for one broker. The first broker in the process determines their number.</summary>
    /// <param name="kind">The broker's transport.</param>
    /// <param name="clock">The broker's clock.</param>
    /// <param name="ioThreads">The number of I/O threads, or 0 for one per core. Ignored if the threads are already running.</param>
    /// <param name="onSlowTurn">Called on the affected thread with the name and duration in microseconds of each slow turn. Ignored if the
    /// threads are already running.</param>
    public static IoLoopGroup Acquire(TransportKind kind, SystemClock clock, int ioThreads = 0, Action<string, long>? onSlowTurn = null)
    {
        Check.That(kind != TransportKind.Epoll || OperatingSystem.IsLinux());
        lock (Gate)
        {
            if (!Shared.TryGetValue(kind, out var threads))
            {
                Shared.Add(kind, threads = new SharedThreads(kind, ioThreads > 0 ? ioThreads : ProcessSizes.Threads, onSlowTurn));
            }

            threads.Users++;
            return new IoLoopGroup(threads, clock);
        }
    }

    ILoopHost INodeThreads.NewDiskHost()
    {
        lock (_disks)
        {
            var thread = SharedThreads.NewLoop(Kind, $"disk-{_disks.Count}");
            thread.IsWokenAfterIteration = true;
            _disks.Add(new DiskThread(BackgroundLoops, thread));
            return _disks[^1];
        }
    }

    // This does not use the background pool, because it is small.
    void INodeThreads.RunInParallel(int count, Action<int> work, Action done) =>
        ThreadPool.UnsafeQueueUserWorkItem(
            _ =>
            {
                BlockingWork.ForEach(count, work);
                done();
            },
            null
        );

    /// <summary>
    /// Releases the threads; the last broker stops them. Do not call it from one of them. The broker's loops must be permanently idle.
    /// </summary>
    public void Dispose()
    {
        // The host of an embedded broker may delete the tiered store next. The limit applies if the store hangs.
        _remote?.WaitUntilIdle(TimeSpan.FromSeconds(5));
        lock (Gate)
        {
            if (_released)
            {
                return;
            }

            _released = true;
            _remote?.Dispose();
            _disks.ForEach(disk => disk.Dispose());
            foreach (var host in _hosts)
            {
                host.Dispose();
            }

            Control.Dispose();
            BackgroundLoops.Dispose();
            _reading.Dispose();
            CleaningLoops.Dispose();
            if (_watchdog.IsValueCreated)
            {
                _watchdog.Value.Dispose();
            }

            if (--_threads.Users == 0)
            {
                Shared.Remove(_threads.Kind);
                _threads.Stop();
            }
        }
    }

    /// <summary>The shared threads. The static lock guards the user count.</summary>
    private sealed class SharedThreads
    {
        private const int BackgroundThreads = 3,
            CleaningThreads = 2;

        // The first thread of a group may do the work of the others. It visits each in every iteration.
        private const int IoGroupThreads = 4;

        public SharedThreads(TransportKind kind, int ioThreads, Action<string, long>? onSlowTurn)
        {
            Kind = kind;
            Io = new IoLoop[ioThreads];
            for (var i = 0; i < ioThreads; i++)
            {
                var place = i % IoGroupThreads;
                Io[i] = NewLoop(kind, $"io-{i}", (byte)place);
                Io[i].SharesTasks = true;
                Io[i].Partner = place > 0 && kind == TransportKind.Epoll ? Io[i - place] : null;
            }

            Control = NewLoop(kind, "control");
            Background = new BackgroundPool(BackgroundThreads);
            Reading = new BackgroundPool(INodeThreads.ReadingThreads, "reader");
            Cleaning = new BackgroundPool(CleaningThreads, "cleaner", isLowPriority: true);
            foreach (var thread in Io.Append(Control))
            {
                thread.OnSlowTurn = onSlowTurn;
                thread.Start();
            }
        }

        public TransportKind Kind { get; }

        public IoLoop[] Io { get; }

        public IoLoop Control { get; }

        public Lazy<IoLoop> Watchdog { get; } =
            new(() =>
            {
                var thread = new PortableIoLoop("watchdog");
                thread.Start();
                return thread;
            });

        public BackgroundPool Background { get; }

        public BackgroundPool Reading { get; }

        public BackgroundPool Cleaning { get; }

        public int Users { get; set; }

        public static IoLoop NewLoop(TransportKind kind, string name, byte tag = 0) =>
            kind == TransportKind.Epoll ? new EpollIoLoop(name, tag) : new PortableIoLoop(name);

        public void Stop()
        {
            if (Watchdog.IsValueCreated)
            {
                Watchdog.Value.Dispose();
            }

            // The pools stop first, because their work may still post to the loops.
            Cleaning.Dispose();
            Reading.Dispose();
            Background.Dispose();
            Control.Dispose();
            foreach (var thread in Enumerable.Reverse(Io))
            {
                thread.Dispose();
            }
        }
    }
}
