using System.Diagnostics;
using System.Runtime.InteropServices;
using Barnabas.Base.Loops;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>
/// A thread that runs loops and waits in epoll (Linux). The watched descriptors are owned by the holder of its lock. Each belongs to
/// one loop, and all events for a loop are handled in one turn.
/// </summary>
public sealed unsafe class EpollIoLoop : IoLoop
{
    private const int MaxEvents = 256;

    // Moving a descriptor takes two system calls, during which the thread serves nothing.
    private const int MaxMovedDescriptors = 1000;

    // A handle has the item's index in its lowest bits, then the thread's tag, and the item's generation in its upper half.
    private const int TagShift = 24;
    private const uint IndexMask = (1 << TagShift) - 1;

    // The kernel packs struct epoll_event on x64 only.
    private static readonly int EventBytes = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 12 : 16;
    private static readonly int DataOffset = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 4 : 8;

    private readonly int _epoll;
    private readonly int _wakeUp;
    private readonly byte* _events;
    private readonly List<EpollItem?> _items = [null];
    private readonly Stack<int> _freeItems = new();
    private readonly Dictionary<Loop, EpollPort> _ports = [];
    private readonly List<EpollPort> _readyPorts = [];
    private readonly uint _tag;

    // The epoll descriptor that has the items: this thread's own, or its partner's.
    private int _watcher;
    private volatile int _cpuClock;
    private uint _generation;
    private int _eventCount;

    /// <summary>Opens the epoll descriptor and the eventfd that wakes it.</summary>
    /// <param name="name">The thread's name.</param>
    /// <param name="tag">A number that differs between a thread and all that have it as their partner.</param>
    public EpollIoLoop(string name, byte tag = 0)
        : base(name)
    {
        _tag = (uint)tag << TagShift;
        _events = (byte*)NativeMemory.Alloc((nuint)(MaxEvents * EventBytes));
        _watcher = _epoll = SystemCalls.EpollCreate(SystemCalls.CloseOnExec);
        _wakeUp = SystemCalls.EventDescriptor(0, SystemCalls.CloseOnExec | SystemCalls.NonBlocking);
        if (_epoll < 0 || _wakeUp < 0)
        {
            throw SystemCalls.CreateException("epoll_create1");
        }

        WatchWakeUp();
    }

    /// <inheritdoc/>
    protected override long CpuUs
    {
        get
        {
            var time = stackalloc long[2];
            return _cpuClock != 0 && SystemCalls.GetClockTime(_cpuClock, time) == 0 ? (time[0] * 1_000_000) + (time[1] / 1000) : 0;
        }
    }

    /// <summary>Watches a descriptor for a loop that this thread hosts. Call it on the loop.</summary>
    internal void Add(EpollItem item, int descriptor, uint events, Loop loop)
    {
        if (!_freeItems.TryPop(out var index))
        {
            index = _items.Count;
            _items.Add(null);
        }

        if (!_ports.TryGetValue(loop, out var port))
        {
            _ports.Add(loop, port = new EpollPort(loop));
        }

        item.Port = port;
        item.Descriptor = descriptor;
        item.Handle = ((ulong)++_generation << 32) | _tag | (uint)index;
        item.Events = events;
        _items[index] = item;
        port.Items++;
        Control(SystemCalls.EpollAdd, descriptor, events, item.Handle);
    }

    /// <summary>Changes the events that an item receives. Call it on the loop.</summary>
    internal void Modify(EpollItem item, uint events) =>
        Control(SystemCalls.EpollModify, item.Descriptor, item.Events = events, item.Handle);

    /// <summary>
    /// Stops watching an item and drops its pending events. The owner then closes the descriptor. Call it on the loop.
    /// </summary>
    internal void Remove(EpollItem item)
    {
        var index = (int)(item.Handle & IndexMask);
        Control(SystemCalls.EpollRemove, item.Descriptor, 0, 0);
        _items[index] = null;
        _freeItems.Push(index);
        item.Handle = 0;
        if (--item.Port!.Items == 0)
        {
            _ports.Remove(item.Port.Loop);
        }
    }

    /// <inheritdoc/>
    protected override void Wait(int timeoutMs)
    {
        _eventCount = SystemCalls.EpollWait(_epoll, _events, MaxEvents, timeoutMs);
        if (_eventCount < 0 && SystemCalls.LastError != SystemCalls.ErrorInterrupted)
        {
            throw SystemCalls.CreateException("epoll_wait");
        }
    }

    /// <inheritdoc/>
    protected override void OnStarted()
    {
        int clock;
        _cpuClock = SystemCalls.GetThreadClock(SystemCalls.GetThread(), &clock) == 0 ? clock : 0;
    }

    /// <inheritdoc/>
    protected override bool TryMoveEventsTo(IoLoop waiter)
    {
        var target = (EpollIoLoop)waiter;
        if (target != this && (_items.Count - _freeItems.Count > MaxMovedDescriptors || target.CpuUs == 0))
        {
            return false;
        }

        // The descriptors are level-triggered, so the new waiter gets the events that the old one has not handled.
        var items = _items.OfType<EpollItem>().ToList();
        items.ForEach(item => Control(SystemCalls.EpollRemove, item.Descriptor, 0, 0));
        Control(SystemCalls.EpollRemove, _wakeUp, 0, 0);
        _watcher = target._epoll;
        items.ForEach(item => Control(SystemCalls.EpollAdd, item.Descriptor, item.Events, item.Handle));
        WatchWakeUp();
        return true;
    }

    /// <inheritdoc/>
    protected override void RunReady(IoLoop waiter)
    {
        var source = (EpollIoLoop)waiter;
        for (var i = 0; i < source._eventCount; i++)
        {
            var at = source._events + (i * EventBytes);
            RecordEvents(*(ulong*)(at + DataOffset), *(uint*)at);
        }

        if (_readyPorts.Count == 0)
        {
            return;
        }

        var since = Stopwatch.GetTimestamp();
        foreach (var port in CollectionsMarshal.AsSpan(_readyPorts))
        {
            port.Loop.PostOrRun(port);
            RecordTurn(port.Loop.Name, ref since);
        }

        _readyPorts.Clear();
    }

    /// <inheritdoc/>
    protected override void Signal()
    {
        ulong one = 1;
        SystemCalls.Write(_wakeUp, &one, sizeof(ulong));
    }

    /// <inheritdoc/>
    protected override void Close()
    {
        SystemCalls.Close(_wakeUp);
        SystemCalls.Close(_epoll);
        NativeMemory.Free(_events);
    }

    // The eventfd is edge-triggered, so that its counter never has to be read.
    private void WatchWakeUp() => Control(SystemCalls.EpollAdd, _wakeUp, SystemCalls.EpollIn | SystemCalls.EpollEdge, _tag);

    private void RecordEvents(ulong handle, uint events)
    {
        var item = ((uint)handle & ~IndexMask) == _tag ? _items[(int)(handle & IndexMask)] : null;
        if (item is null || item.Handle != handle)
        {
            return;
        }

        if (item.Port!.RecordEvents(item, events))
        {
            _readyPorts.Add(item.Port);
        }
    }

    private void Control(int operation, int descriptor, uint events, ulong handle)
    {
        var record = stackalloc byte[16];
        *(uint*)record = events;
        *(ulong*)(record + DataOffset) = handle;
        if (SystemCalls.EpollControl(_watcher, operation, descriptor, record) < 0)
        {
            throw SystemCalls.CreateException("epoll_ctl");
        }
    }
}

/// <summary>A descriptor that an <see cref="EpollIoLoop"/> watches. Owned by its loop, under the lock of that thread.</summary>
internal abstract class EpollItem
{
    public EpollPort? Port { get; set; }

    public int Descriptor { get; set; } = -1;

    /// <summary>The item's index and generation, or 0 if it is not watched, so that late events are dropped.</summary>
    public ulong Handle { get; set; }

    /// <summary>The events that the item receives.</summary>
    public uint Events { get; set; }

    public uint Pending { get; set; }

    /// <summary>Handles events in a turn of the item's loop.</summary>
    public abstract void OnEvents(uint events);
}

/// <summary>Collects the ready items of one loop, and handles them in one turn. Owned by that loop's host.</summary>
internal sealed class EpollPort(Loop loop) : LoopTask
{
    private readonly List<EpollItem> _ready = [];
    private bool _queued;

    public Loop Loop => loop;

    /// <summary>The number of descriptors that are watched for the loop.</summary>
    public int Items { get; set; }

    public override string Name => loop.Name;

    /// <summary>Records events for the next turn, and returns whether this task must be queued.</summary>
    public bool RecordEvents(EpollItem item, uint events)
    {
        if (item.Pending == 0)
        {
            _ready.Add(item);
        }

        item.Pending |= events;
        var first = !_queued;
        _queued = true;
        return first;
    }

    public override void Run()
    {
        _queued = false;

        // The list cannot change here, because events are recorded only between turns.
        foreach (var item in CollectionsMarshal.AsSpan(_ready))
        {
            var events = item.Pending;
            item.Pending = 0;
            if (item.Handle != 0)
            {
                item.OnEvents(events);
            }
        }

        _ready.Clear();
    }
}
