using System.Collections;
using System.Reflection;
using System.Text.Json;
using ActorPhysics.Entities.Services;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Testing;

namespace ActorPhysics.Entities.Tests.Positions;

/// <summary>Every listed type, in every shape that can hold it, through every place where an entity keeps or sends a value.</summary>
public sealed class PositionTests
{
    public static TheoryData<string> Types => [.. ListedValues.Rows.Select(row => TypeShape.NameOf(row.Type))];

    [Theory]
    [MemberData(nameof(Types))]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void A_listed_type_comes_back_as_it_was_or_is_refused_by_name(string type) => Check(type);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Raw_JSON_comes_back_as_it_was_or_is_refused_by_name() => Check(nameof(JsonElement));

    [Fact]
    public void A_call_leaves_out_a_JsonElement_that_is_not_set() =>
        Assert.Equal("{}", ServiceRequests.ToOrdinaryJson(new Carry<JsonElement>(default)).ToStringUtf8());

    private static void Check(string name)
    {
        Row row = ListedValues.Rows.Single(each => TypeShape.NameOf(each.Type) == name);
        string[] faults =
        [
            .. row.Sound.Append(null).SelectMany(value => FaultsOf(row.Type, value, place => row.Type.IsVariableBoundArray && IsCall(place))),
            .. row.NotEchoed.SelectMany(value => FaultsOf(row.Type, value, mayRefuse: _ => false, except: Place.WebService)),
            .. row.OnlyOurs.SelectMany(value => FaultsOf(row.Type, value, IsCall)),
            .. row.Doubtful.SelectMany(value => FaultsOf(row.Type, value, mayRefuse: _ => true)),
        ];

        Assert.True(faults is [], string.Join('\n', faults));
    }

    private static bool IsCall(Place place) => place is Place.CallOfFunction or Place.WebService;

    private static IEnumerable<string> FaultsOf(Type type, object? value, Func<Place, bool> mayRefuse, Place? except = null) =>
        from shape in ShapesOf(type, value)
        from place in Enum.GetValues<Place>()
        where place != except
        where shape.Value is not null || place is not (Place.MapItem or Place.ListItem)
        let fault = FaultOf(place, shape.Type, shape.Value, mayRefuse(place) || (shape.HasOddKey && IsCall(place)))
        where fault is not null
        select $"{ListedValues.Show(value)} | {TypeShape.NameOf(shape.Type)} | {place} | {fault}";

    private static IEnumerable<Shape> ShapesOf(Type type, object? value)
    {
        if (type.IsValueType)
        {
            yield return new(typeof(Nullable<>).MakeGenericType(type), value);
            if (value is null)
            {
                yield break;
            }
        }

        yield return new(type, value);
        yield return Filled<object>(typeof(Closed<>), [type], owner => owner.GetType().GetMethod("Set")!.Invoke(owner, [value]));
        yield return Filled<IList>(typeof(List<>), [type], list => list.Add(value));
        yield return Filled<IDictionary>(typeof(Dictionary<,>), [typeof(string), type], map => map.Add("key", value));
        if (value is string or not (null or IEnumerable))
        {
            Shape keyed = Filled<IDictionary>(typeof(Dictionary<,>), [type, typeof(int)], map => map.Add(value, 1));
            yield return keyed with { HasOddKey = !ScalarConverters.IsSimple(type) };
        }
    }

    private static Shape Filled<T>(Type generic, Type[] arguments, Action<T> fill)
    {
        object holder = Activator.CreateInstance(generic.MakeGenericType(arguments))!;
        fill((T)holder);
        return new(holder.GetType(), holder);
    }

    private static string? FaultOf(Place place, Type type, object? value, bool mayRefuse)
    {
        try
        {
            string copy = ListedValues.Show(typeof(Places).GetMethod(nameof(Places.Pass))!.MakeGenericMethod(type).Invoke(null, [place, value]));
            return copy == ListedValues.Show(value) ? null : $"came back as {copy}";
        }
        catch (TargetInvocationException thrown) when (thrown.InnerException is { } fault)
        {
            // What was accepted must be readable, so only a refusal to write counts.
            bool isRefusal = fault is EntityException { Failure: EntityFailure.NotStorable or EntityFailure.InvalidRequest };
            bool isNamed = fault.Message.Contains(".Value", StringComparison.OrdinalIgnoreCase) || fault.Message.Contains("'value'")
                || fault.Message.Contains($" {TypeShape.NameOf(type)} ");
            return mayRefuse && isRefusal && isNamed ? null : $"{fault.GetType().Name}: {fault.Message}";
        }
    }

    /// <param name="HasOddKey">Whether it has a key that is no name in ordinary JSON.</param>
    private sealed record Shape(Type Type, object? Value, bool HasOddKey = false);
}
