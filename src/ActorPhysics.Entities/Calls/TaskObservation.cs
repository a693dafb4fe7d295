using System.Reflection;
using ActorPhysics.Wire.Machines.Json;

namespace ActorPhysics.Entities.Calls;

/// <summary>
/// Tells whether anybody has seen a task's exception. .NET keeps track of that, but publishes it only when the task is finalized, so this reads
/// private fields. On a runtime without them, every failure counts as unseen, and no transaction commits wrongly.
/// </summary>
internal static class TaskObservation
{
    // The fields that lead from a task, through the wrappers of its continuations, to the tasks that wait for it.
    private static readonly string[] Links = ["m_continuationObject", "m_action", "_continuation"];

    public static bool HasUnseenFailure(Task task) =>
        task.IsFaulted && Read(Read(Read(task, "m_contingentProperties"), "m_exceptionsHolder"), "m_isHandled") is not true;

    /// <summary>Returns an incomplete task and those that its failure may pass to: async methods, and combinations such as <c>WhenAll</c>.</summary>
    public static IEnumerable<Task> WithDependents(Task task)
    {
        List<object> reached = [task];
        for (int i = 0; i < reached.Count; i++)
        {
            object current = reached[i];
            object?[] next = current switch
            {
                Delegate action => [action.Target],
                List<object?> several => CopyOf(several),
                _ => [.. Links.Select(link => Read(current, link))],
            };
            reached.AddRange([.. next.OfType<object>().Where(each => !reached.Contains(each))]);
        }

        return reached.OfType<Task>();
    }

    /// <summary>A task locks the list of its continuations to change it.</summary>
    private static object?[] CopyOf(List<object?> continuations)
    {
        lock (continuations)
        {
            return [.. continuations];
        }
    }

    private static object? Read(object? owner, string field) => owner is null ? null
        : TypeShape.Lineage(owner.GetType()).Select(type => type.GetField(field, TypeShape.Declared))
            .OfType<FieldInfo>().FirstOrDefault()?.GetValue(owner);
}
