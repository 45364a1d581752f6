using System.Text;
using Barnabas.App.Records;

namespace Barnabas.App.Commands.Security;

/// <summary>
/// Where commands get a password from: a file, standard input, or a question at the terminal. Never the command line, which everybody on the machine can
/// read. Stateless; waits for whoever types.
/// </summary>
internal static class PasswordInput
{
    /// <summary>The option that names a file.</summary>
    public const string FileOption = "--password-file";

    /// <summary>A password for a user.</summary>
    /// <param name="user">Whose it is.</param>
    /// <param name="file">Holds it in its first line; null to read standard input, or to ask.</param>
    /// <exception cref="ArgumentException">There is none.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static string Read(string user, string? file)
    {
        var password = file is not null ? FirstLine(file)
            : Console.IsInputRedirected ? FirstLine("-")
            : Ask($"Password for {user}: ");
        if (password.Length == 0)
        {
            throw new ArgumentException($"{user} needs a password: type it, pass it to standard input, or name a file with {FileOption}");
        }

        // Nobody sees what he types.
        return file is not null || Console.IsInputRedirected || Ask("Again: ") == password ? password
            : throw new ArgumentException("these are two different passwords");
    }

    private static string FirstLine(string path)
    {
        using var file = InputFile.Open(path, new InputOptions { SplitsAtCarriageReturn = true });
        try
        {
            return Encoding.UTF8.GetString(
                file.ReadAsync(CancellationToken.None).AsTask().GetAwaiter().GetResult().GetValueOrDefault().Span);
        }
        catch (InvalidDataException fault)
        {
            throw new ArgumentException(fault.Message, fault);
        }
    }

    private static string Ask(string question)
    {
        Console.Error.Write(question);
        var typed = new StringBuilder();
        while (Console.ReadKey(intercept: true) is var key && key.Key != ConsoleKey.Enter)
        {
            if (key.Key == ConsoleKey.Backspace)
            {
                typed.Length = Math.Max(typed.Length - 1, 0);
            }
            else if (!char.IsControl(key.KeyChar))
            {
                typed.Append(key.KeyChar);
            }
        }

        Console.Error.WriteLine();
        return typed.ToString();
    }
}
