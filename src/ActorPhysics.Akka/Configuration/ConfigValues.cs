using System.Collections;
using System.Globalization;
using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace ActorPhysics.Akka.Configuration;

/// <summary>Puts typed values into Akka's configuration tree, so that nothing has to be quoted or parsed.</summary>
internal static class ConfigValues
{
    /// <param name="settings">
    /// Dotted keys. A value is a string, a number, a switch, a list, or a nested result of this method. A key whose
    /// value is null is left out.
    /// </param>
    public static Config Of(params IEnumerable<(string Key, object? Value)> settings)
    {
        HoconValue root = Holding(new HoconObject());
        foreach ((string key, object? value) in settings)
        {
            if (value is not null)
            {
                string[] path = key.Split('.');
                path.SkipLast(1).Aggregate(root, SectionIn).GetObject().Items[path[^1]] = ValueOf(value);
            }
        }

        return new Config(new HoconRoot(root));
    }

    private static HoconValue SectionIn(HoconValue parent, string name)
    {
        Dictionary<string, HoconValue> items = parent.GetObject().Items;
        items.TryAdd(name, Holding(new HoconObject()));
        return items[name];
    }

    private static HoconValue ValueOf(object value) => value switch
    {
        Config section => section.Root,
        string text => Holding(new HoconLiteral { Value = text }),
        bool isOn => ValueOf(isOn ? "on" : "off"),
        IEnumerable items => Holding(ArrayOf(items)),
        _ => ValueOf(((IFormattable)value).ToString(format: null, CultureInfo.InvariantCulture)),
    };

    private static HoconArray ArrayOf(IEnumerable items) => [.. items.Cast<object>().Select(ValueOf)];

    private static HoconValue Holding(IHoconElement element)
    {
        var value = new HoconValue();
        value.AppendValue(element);
        return value;
    }
}
