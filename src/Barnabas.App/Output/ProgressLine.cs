using System.Text;

namespace Barnabas.App.Output;

/// <summary>
/// Shows progress in a transient line on a terminal, and prints nothing if standard error is redirected. Used by one caller.
/// </summary>
internal sealed class ProgressLine : IDisposable
{
    private const string Erase = "\r\x1b[K";
    private const int DefaultWidth = 79;
    private readonly bool _isShown = !Console.IsErrorRedirected;

    /// <summary>Replaces the progress text.</summary>
    public void Show(string text)
    {
        if (_isShown)
        {
            var line = Terminal.Escape(Encoding.UTF8.GetBytes(text));
            var width = Console.WindowWidth > 1 ? Console.WindowWidth - 1 : DefaultWidth;
            Console.Error.Write(Erase + line[..Math.Min(line.Length, width)]);
        }
    }

    /// <summary>Erases the line before other output is written.</summary>
    public void Clear() => Console.Error.Write(_isShown ? Erase : "");

    /// <inheritdoc/>
    public void Dispose() => Clear();
}
