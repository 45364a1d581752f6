using System.Text;
using Barnabas.App.Records;

namespace Barnabas.App.Commands.Security;

/// <summary>
/// Reads a password from a file, standard input or a terminal prompt. It is never read from the command line, which other users of the host
/// can see. Stateless; blocks while the user types.
/// </summary>
internal static class PasswordInput
{
    /// <summary>The option that names a file.</summary>
    public const string FileOption = "--password-file";

    /// <summary>Reads a password.</summary>
    /// <param name="user">The user name, for the prompt.</param>
    /// <param name="file">A file with the password in its first line; null to read standard input or to prompt.</param>
    /// <exception cref="ArgumentException">The password is empty, or its confirmation differs.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static string Read(string user, string? file)
    {
        var password =
            file is not null ? ReadFirstLine(file)
            : Console.IsInputRedirected ? ReadFirstLine("-")
            : Prompt($"Password for {user}: ");
        if (password.Length == 0)
        {
            throw new ArgumentException($"{user} needs a password: type it, pipe it to standard input, or name a file with {FileOption}");
        }

        // Typed input is not echoed, so it needs a confirmation.
        return file is not null || Console.IsInputRedirected || Prompt("Again: ") == password
            ? password
            : throw new ArgumentException("the passwords do not match");
    }

    /// <summary>Returns the first line of a file, or of standard input for <c>-</c>.</summary>
    public static string ReadFirstLine(string path)
    {
        using var file = InputFile.Open(path, new InputOptions { SplitsAtCarriageReturn = true });
        try
        {
            return Encoding.UTF8.GetString(
                file.ReadAsync(CancellationToken.None).AsTask().GetAwaiter().GetResult().GetValueOrDefault().Span
            );
        }
        catch (InvalidDataException exception)
        {
            throw new ArgumentException(exception.Message, exception);
        }
    }

    private static string Prompt(string prompt)
    {
        Console.Error.Write(prompt);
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
