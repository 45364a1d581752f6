using System.Globalization;
using System.Runtime.CompilerServices;

namespace Barnabas.Simulation.Checkers;

/// <summary>Asserts invariants. Stateless.</summary>
internal static class InvariantExtensions
{
    /// <summary>Throws a <see cref="ViolationException"/> unless the condition holds.</summary>
    public static void Require(this Invariant invariant, bool holds, [InterpolatedStringHandlerArgument(nameof(holds))] ref Message message)
    {
        if (!holds)
        {
            throw new ViolationException(invariant, message.ToText());
        }
    }

    /// <summary>Formats a message only on failure, because invariants are checked after every step.</summary>
    [InterpolatedStringHandler]
    public ref struct Message
    {
        private DefaultInterpolatedStringHandler _text;

        public Message(int literalLength, int formattedCount, bool holds, out bool isViolated)
        {
            isViolated = !holds;
            _text = isViolated ? new(literalLength, formattedCount, CultureInfo.InvariantCulture) : default;
        }

        public void AppendLiteral(string text) => _text.AppendLiteral(text);

        public void AppendFormatted<T>(T value, string? format = null) => _text.AppendFormatted(value, format);

        public string ToText() => _text.ToStringAndClear();
    }
}
