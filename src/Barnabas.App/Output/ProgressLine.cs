using System.Text;

namespace Barnabas.App.Output;

/// <summary>Tells who waits at a terminal what is under way, in one line that goes again; a file gets nothing. Used by one caller.</summary>
internal sealed class ProgressLine : IDisposable
{
    private const string Erase = "\r\x1b[K";
    private const int WidthUnknown = 79;
    private readonly bool _isShown = !Console.IsErrorRedirected;

    /// <summary>Says what is done now.</summary>
    public void Show(string text)
    {
        if (_isShown)
        {
            var line = Terminal.Escape(Encoding.UTF8.GetBytes(text));
            var width = Console.WindowWidth > 1 ? Console.WindowWidth - 1 : WidthUnknown;
            Console.Error.Write(Erase + line[..Math.Min(line.Length, width)]);
        }
    }

    /// <summary>Makes room for something that stays.</summary>
    public void Clear() => Console.Error.Write(_isShown ? Erase : "");

    /// <inheritdoc/>
    public void Dispose() => Clear();
}
