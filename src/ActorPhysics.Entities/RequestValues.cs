using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities;

/// <summary>
/// Small values, such as a tenant or a user, that travel with a request: into its handler, and from there with its timers, messages, calls and
/// events. They belong to the running asynchronous flow, as an <see cref="AsyncLocal{T}"/> does. See docs/guide/entities-context.md.
/// </summary>
public static class RequestValues
{
    private const int MaxValues = 16;
    private const int MaxBytes = 2048;

    private static readonly AsyncLocal<ImmutableSortedDictionary<string, string>?> Ambient = new();

    /// <summary>All values of the present request.</summary>
    public static IReadOnlyDictionary<string, string> All => Current ?? None;

    internal static ImmutableSortedDictionary<string, string> None { get; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>Null if there are none.</summary>
    internal static ImmutableSortedDictionary<string, string>? Current => Ambient.Value;

    /// <summary>Null if the request has no such value.</summary>
    public static string? Get(string name) => Current?.GetValueOrDefault(name);

    /// <summary>Sets a value until the result is disposed of.</summary>
    /// <param name="value">Null removes it.</param>
    /// <exception cref="EntityException">The request would have more than 16 values, or more than 2,048 bytes of names and values.</exception>
    public static IDisposable Set(string name, string? value)
    {
        Names.Require(name, "request value's name");
        ImmutableSortedDictionary<string, string> values = With(name, value);
        int bytes = values.Sum(each => Encoding.UTF8.GetByteCount(each.Key) + Encoding.UTF8.GetByteCount(each.Value));
        if (values.Count > MaxValues || bytes > MaxBytes)
        {
            throw new EntityException(
                EntityFailure.TooLarge,
                $"With '{name}' the request would have {values.Count} values of {bytes} bytes. "
                + $"The limits are {MaxValues} values and {MaxBytes} bytes.");
        }

        // Half a surrogate pair would arrive as the replacement character, and two tenants as one.
        if (value is not null && Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(value)) != value)
        {
            throw new EntityException(EntityFailure.InvalidRequest, $"The request value '{name}' has half a surrogate pair.");
        }

        var setting = new Setting(name, Get(name));
        Replace(values);
        return setting;
    }

    internal static Scope Replace(ImmutableSortedDictionary<string, string>? values)
    {
        var scope = new Scope(Current);
        Ambient.Value = values is { IsEmpty: false } ? values : null;
        return scope;
    }

    private static ImmutableSortedDictionary<string, string> With(string name, string? value) =>
        value is null ? (Current ?? None).Remove(name) : (Current ?? None).SetItem(name, value);

    /// <summary>It puts back its own value only, so several may be disposed of in any order.</summary>
    private sealed class Setting(string name, string? former) : IDisposable
    {
        public void Dispose() => Replace(With(name, former));
    }

    internal readonly struct Scope(ImmutableSortedDictionary<string, string>? former) : IDisposable
    {
        public void Dispose() => Ambient.Value = former;
    }
}
