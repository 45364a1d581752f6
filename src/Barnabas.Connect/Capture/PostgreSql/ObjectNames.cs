using System.Security.Cryptography;
using System.Text;
using Barnabas.Connect.Capture.Config;

namespace Barnabas.Connect.Capture.PostgreSql;

/// <summary>The names of a capture's objects on the server. Immutable.</summary>
internal sealed class ObjectNames
{
    private const int MaxLength = 63;
    private const int HashLength = 8;

    /// <exception cref="ConnectException">A name in the settings is invalid.</exception>
    public ObjectNames(CaptureSettings settings)
    {
        Slot = settings.Source.Slot ?? Derive("barnabas_", settings.Name);
        IsSlotDerived = Slot == Derive("barnabas_", settings.Name);
        Publication = settings.Source.Publication ?? Derive("barnabas_", settings.Name);
        Application = Derive("barnabas capture ", Slot);

        // The replication protocol takes this name unquoted.
        if (Slot.Length is 0 or > MaxLength || !Slot.All(IsSlotCharacter) || char.IsAsciiDigit(Slot[0]))
        {
            throw new ConnectException(
                $"source.slot is '{Slot}'. Use at most {MaxLength} lowercase letters, digits and underscores, and start with a letter."
            );
        }
    }

    public string Slot { get; }

    /// <summary>True if the slot has the name that only this capture would give it.</summary>
    public bool IsSlotDerived { get; }

    public string Publication { get; }

    /// <summary>The <c>application_name</c> of the active instance's connections, by which its successor finds them.</summary>
    public string Application { get; }

    /// <summary>Appends a hash to a name that must be changed, so that <c>a-b</c> and <c>a.b</c> do not share a slot.</summary>
    private static string Derive(string prefix, string name)
    {
        if (name.All(IsSlotCharacter) && prefix.Length + name.Length <= MaxLength)
        {
            return prefix + name;
        }

        string text = prefix + string.Concat(name.ToLowerInvariant().Select(letter => IsSlotCharacter(letter) ? letter : '_'));
        string hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)))[..HashLength];
        return $"{text[..Math.Min(text.Length, MaxLength - HashLength - 1)]}_{hash}";
    }

    private static bool IsSlotCharacter(char letter) => letter is (>= 'a' and <= 'z') or (>= '0' and <= '9') or '_';
}
