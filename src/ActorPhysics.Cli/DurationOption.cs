using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Cli;

/// <summary>An option that takes a duration with the units of the settings, such as 500ms, 90s or 2h.</summary>
/// <remarks>Its value is the text, so that the help shows a default as one would type it.</remarks>
internal sealed class DurationOption : Option<string?>
{
    public DurationOption(string name, params string[] aliases)
        : base(name, aliases)
    {
        HelpName = "duration";
        Validators.Add(Validate);
    }

    /// <summary>What a number without a unit counts. Null refuses such a number.</summary>
    public TimeSpan? BareUnit { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>By default a duration must be positive.</summary>
    public TimeSpan Minimum { get; init; } = TimeSpan.FromTicks(1);

    /// <summary>The default is about 300 years, which can be added to any clock.</summary>
    public TimeSpan Maximum { get; init; } = TimeSpan.FromSeconds(1e10);

    /// <summary>For an option with a default.</summary>
    public TimeSpan Of(ParseResult parsed) => Find(parsed) ?? throw new InvalidOperationException($"{Name} has no default.");

    /// <summary>Null if the option is not given and has no default.</summary>
    public TimeSpan? Find(ParseResult parsed) => parsed.GetValue(this) is { } text && TicksIn(text) is { } ticks ? TimeSpan.FromTicks((long)ticks) : null;

    private double? TicksIn(string text) =>
        double.TryParse(text, CultureInfo.InvariantCulture, out double number) ? number * BareUnit?.Ticks
        : UnitText.TryParseDuration(text, out decimal ticks) && char.IsAsciiLetter(text[^1]) ? (double)ticks
        : null;

    private void Validate(OptionResult result)
    {
        if (result.Tokens is not [.., { Value: var text }])
        {
            return;
        }

        if (TicksIn(text) is not { } ticks || double.IsNaN(ticks))
        {
            result.AddError($"{Name}: '{text}' is not a duration; write a number and a unit, such as 500ms, 90s, 5m, 12h or 7d");
        }
        else if (Math.Abs(ticks) > Maximum.Ticks)
        {
            result.AddError($"{Name}: '{text}' is out of range");
        }
        else if (ticks < Minimum.Ticks)
        {
            result.AddError($"{Name} must be {(Minimum > TimeSpan.Zero ? "greater than" : "at least")} 0");
        }
    }
}
