using System.Text;
using Barnabas.Broker;
using Barnabas.Broker.Config;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Corruption;

/// <summary>A corpus directory that a test corrupts and then opens with a broker. Owned by its test.</summary>
internal sealed class OpenedDirectory : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly CorpusEntry _entry;

    public OpenedDirectory(string corpus)
    {
        _entry = Corpus.Unpack(corpus, _folder.At("corpus"));
    }

    /// <summary>The broker's log output.</summary>
    public string Log { get; private set; } = "";

    public string At(string name) => Path.Join(_entry.DataDirectory, name);

    public void Write(string name, string text) => File.WriteAllText(At(name), text);

    /// <summary>Changes the contents of a file, even if it is read-only.</summary>
    public void Change(string name, Func<byte[], byte[]> change)
    {
        var bytes = change(File.ReadAllBytes(At(name)));
        File.Delete(At(name));
        File.WriteAllBytes(At(name), bytes);
    }

    public void Flip(string name, int at) => Change(name, bytes =>
        {
            bytes[at < 0 ? bytes.Length + at : at] ^= 0x10;
            return bytes;
        });

    /// <summary>
    /// Starts a broker at the time of the archive, and returns the <see cref="DumpComparison"/> from the recorded state, or an empty
    /// string.
    /// </summary>
    public async Task<string> OpenAsync(Func<string, bool>? isNotCompared = null)
    {
        var picture = await PictureAsync();
        IReadOnlyList<string> Filter(IReadOnlyList<string> lines) =>
            isNotCompared is null ? lines : [.. lines.Where(line => !isNotCompared(line))];
        return DumpComparison.AfterRestart(Filter(_entry.Dump), Filter(picture));
    }

    /// <summary>The state that was recorded when the directory was written.</summary>
    public IReadOnlyList<string> Written => _entry.Dump;

    /// <summary>Starts a broker at the time of the archive, and returns everything that it serves.</summary>
    public async Task<List<string>> PictureAsync()
    {
        using var log = new MemoryStream();
        try
        {
            await using var broker = await EmbeddedBroker.StartAsync(
                new EmbeddedBrokerOptions
                {
                    DataDirectory = _entry.DataDirectory,
                    TimeProvider = CreateArchiveClock(),
                    LogOutput = log,
                    Config = HistorySettings.BrokerSettings,
                }
            );
            return BrokerDump.Capture(broker.Port);
        }
        finally
        {
            Log = Encoding.UTF8.GetString(log.ToArray());
        }
    }

    /// <summary>Asserts that startup fails without modifying the directory, and returns the error message.</summary>
    public async Task<string> GetStartupErrorAsync()
    {
        var before = FolderFingerprint.Compute(_entry.DataDirectory);
        var error = await Assert.ThrowsAnyAsync<Exception>(PictureAsync);
        Assert.True(error is StartupException or IOException, error.ToString());
        Assert.Equal(before, FolderFingerprint.Compute(_entry.DataDirectory));
        return error.Message;
    }

    public void Dispose() => _folder.Dispose();

    private ManualTime CreateArchiveClock()
    {
        var time = new ManualTime();
        time.Advance(DateTimeOffset.FromUnixTimeMilliseconds(_entry.NowMs) - time.GetUtcNow());
        return time;
    }
}
