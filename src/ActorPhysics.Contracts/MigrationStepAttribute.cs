namespace ActorPhysics.Entities;

/// <summary>
/// Marks a method <c>static void Name(JsonObject json)</c> that changes what an earlier build stored of its type. The type may be a state, a message
/// or an object inside them. Each stored object passes the steps that are newer than it, in order. See docs/guide/entities-changes.md.
/// </summary>
/// <param name="number">1 for a type's first step, 2 for the next one, and so on. It is stored, so it never changes.</param>
[AttributeUsage(AttributeTargets.Method, Inherited = false)]
public sealed class MigrationStepAttribute(int number) : Attribute
{
    public int Number { get; } = number;

    /// <summary>
    /// The members that the step sets, removes or changes inside. The indexes of all others stay in use, and the step fails if it changes one of
    /// those. If this is null, the step counts as changing every member.
    /// </summary>
    public string[]? Changes { get; set; }
}
