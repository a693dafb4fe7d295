using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using ActorPhysics.Entities;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>The methods of a type, its base classes and its interfaces that have <see cref="MigrationStepAttribute"/>.</summary>
internal sealed class MigrationSteps
{
    /// <summary>The member that holds the last step which a stored object has passed.</summary>
    public const string VersionName = "$version";

    private readonly string _type;
    private readonly Step[] _steps;

    private MigrationSteps(Type type, Step[] steps)
    {
        _type = TypeShape.NameOf(type);
        _steps = steps;
    }

    /// <summary>0 if there are no steps.</summary>
    public int Latest => _steps is [.., var last] ? last.Number : 0;

    /// <summary>False if no object in the document has passed a step.</summary>
    public static bool MayBeIn(ReadOnlySpan<byte> document) => document.IndexOf("\"$version\":"u8) >= 0;

    /// <exception cref="NotSupportedException">A step is declared wrongly.</exception>
    public static MigrationSteps Of(Type type)
    {
        Step[] steps =
        [
            .. TypeShape.Lineage(type).Concat(type.GetInterfaces()).Where(each => !TypeShape.IsBaseLibrary(each))
                .SelectMany(each => each.GetMethods(TypeShape.Declared | BindingFlags.Static))
                .Where(method => method.IsDefined(typeof(MigrationStepAttribute)))
                .Select(Bind)
                .OrderBy(step => step.Number),
        ];
        if (steps.Where((step, place) => step.Number < 1 || step.Number != steps[0].Number + place).Any())
        {
            string numbers = string.Join(", ", steps.Select(step => step.Number));
            throw new NotSupportedException($"{TypeShape.NameOf(type)} has the migration steps {numbers}. Number them 1, 2, 3 and so on.");
        }

        return new MigrationSteps(type, steps);
    }

    /// <summary>The earlier versions from which the remaining steps cannot reach a member, the latest first.</summary>
    public int[] VersionsThatKeep(StoredProperty member)
    {
        string[] own = [member.Name, member.Member.Name, member.DeclaredName, .. member.FormerNames];
        int keeping = Enumerable.Reverse(_steps)
            .TakeWhile(step => step.Changes is { } names && !Array.Exists(names, MayBeOwn))
            .Count();
        return [.. Enumerable.Range(Latest - keeping, keeping).Reverse()];

        bool MayBeOwn(string name) => name is ['$' or '#', ..] || Array.Exists(own, each => StoredProperty.AreAlike(each, name));
    }

    /// <summary>Runs the steps after <paramref name="version"/>.</summary>
    /// <exception cref="MismatchException">A step is missing, or has thrown.</exception>
    public ReadOnlySpan<byte> Apply(JsonElement stored, int version)
    {
        if (version + 1 < _steps[0].Number)
        {
            throw new MismatchException($"It needs migration step {version + 1} of {_type}, which this build lacks.");
        }

        foreach ((int number, Action<JsonObject> run, string[]? changes) in _steps.Where(step => step.Number > version))
        {
            try
            {
                // Each step gets parsed JSON, whether the one before ran just now or a year ago.
                var document = new StepDocument(stored);
                run(document.Json);
                if (changes is not null)
                {
                    RequireOnly(changes, new StepDocument(stored).Json, document.Json);
                }

                stored = document.ToStored();
            }
            catch (Exception fault) when (fault is not OutOfMemoryException)
            {
                throw new MismatchException($"Migration step {number} of {_type} threw {fault.GetType().Name}: {fault.Message}", fault);
            }
        }

        return JsonMarshal.GetRawUtf8Value(stored);
    }

    /// <summary>Indexes rely on the declaration, so a step that breaks it must give no state.</summary>
    private static void RequireOnly(string[] changes, JsonObject before, JsonObject after)
    {
        foreach (string name in before.Concat(after).Select(member => member.Key).Distinct(StringComparer.Ordinal))
        {
            if (!Array.Exists(changes, each => StoredProperty.AreAlike(each, name))
                && (before.ContainsKey(name) != after.ContainsKey(name) || !JsonNode.DeepEquals(before[name], after[name])))
            {
                throw new InvalidOperationException($"It has changed '{name}'. Add that member to its Changes.");
            }
        }
    }

    private static Step Bind(MethodInfo method)
    {
        MigrationStepAttribute declared = method.GetCustomAttribute<MigrationStepAttribute>()!;
        bool isStep = method is { IsStatic: true, ContainsGenericParameters: false } && method.ReturnType == typeof(void)
            && method.GetParameters() is [var only] && only.ParameterType == typeof(JsonObject)
            && !method.IsDefined(typeof(AsyncStateMachineAttribute));
        return isStep
            ? new Step(declared.Number, method.CreateDelegate<Action<JsonObject>>(), declared.Changes)
            : throw new NotSupportedException($"Declare the migration step as 'static void {method.Name}(JsonObject json)'.");
    }

    private sealed record Step(int Number, Action<JsonObject> Run, string[]? Changes);
}
