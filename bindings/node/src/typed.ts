// The results of calls with a type argument, such as `get<Order>(key)`. These calls are overloads,
// so that an application's subclasses and mocks do not have to be generic.
import type { Change, Entry } from "./generated/records";
import type { Value } from "./values";

/** An entry or reply whose value the caller declares as `T`. Nothing checks this at runtime. */
export interface EntryOf<T extends Value> extends Entry {
  readonly value: T;
}

/** A change or request whose value the caller declares as `T`. Nothing checks this at runtime. */
export interface ChangeOf<T extends Value> extends Change {
  readonly value: T;
}

/** A message with a value of type `T`, or a gap. Test `gap` to tell them apart. */
export type MessageOf<T extends Value> =
  (ChangeOf<T> & { readonly gap: false }) | (Change & { readonly gap: true });

/** A change of a view. Its value has type `T` if `view` is "added" or "changed". */
export type ViewChangeOf<T extends Value> =
  | (ChangeOf<T> & { readonly view: Exclude<Change["view"], "removed"> })
  | (Change & { readonly view: "removed" });
